package deadletter

import (
	"context"
	"errors"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// destination returns the topic in which the forwards of queue end, which may be itself, or else the queue that it forwards to, or nil.
// It returns an error if the destination would dead-letter every resubmitted message again.
// A destination that is off is no error, since it accepts them later.
func (d *DeadLetters) destination(ctx context.Context, queue string) (*broker.QueueSettings, error) {
	from, err := d.dir.QueueEntry(ctx, queue)
	if err == nil && from.Settings.Topic != nil { // a topic's own rules decide whether it takes a message
		return &from.Settings, nil
	}
	to := from.Settings.ForwardTo
	if err != nil || to == "" {
		return nil, err
	}
	e, err := d.dir.QueueEntry(ctx, to)
	if errors.Is(err, broker.ErrUnknownEntity) {
		return nil, broker.ErrQueueDisabled.With("the dead letters of %s stay where they are, since queue %q is gone: apply it again, or change forward_to", queue, to)
	}
	if err != nil {
		return nil, err
	}
	status, err := catalog.ReadStatus(ctx, d.conn.Redis(), d.conn.Keys().Prefix(to)).Required()
	if status == broker.QueueDisabled || status == broker.QueueSendDisabled {
		return nil, off(to, string(status), "the dead letters of "+queue+", which forwards, stay where they are")
	}
	if err != nil {
		return nil, d.conn.Fault("ask queue "+to, err)
	}
	for far, hop := e, 1; far.Settings.ForwardTo != "" && hop < model.MaxHops; hop++ { // only a topic at the end would drop them
		if far, err = d.dir.QueueEntry(ctx, far.Settings.ForwardTo); errors.Is(err, broker.ErrUnknownEntity) {
			break
		} else if err != nil {
			return nil, err
		} else if far.Settings.Topic != nil {
			return &far.Settings, nil
		}
	}
	return &e.Settings, nil
}

// notForwarded is like stay, for the dead letters of a queue that may forward them to another one. The error may also mean that none can
// be resubmitted.
func (d *DeadLetters) notForwarded(ctx context.Context, path string, letters []*broker.Message) ([]error, error) {
	why := make([]error, len(letters))
	_, queue := d.conn.Keys().DeadPrefix(path)
	to, err := d.destination(ctx, queue)
	if err != nil || to == nil {
		return why, err
	}
	for i, m := range letters {
		if m.Dead == nil || m.Dead.Reason == model.ReasonEdited || m.Dead.Raw != nil { // the script reports why these cannot be resubmitted
			continue
		}
		why[i] = d.wants(ctx, path, m, to)
		if model.Unanswered(why[i]) {
			return nil, why[i]
		}
	}
	return why, ctx.Err()
}
