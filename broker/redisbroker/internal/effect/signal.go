package effect

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// checkSignal checks an EffectSignal or an EffectCancelJob.
func (en *Encoder) checkSignal(ctx context.Context, eff *model.Effect) error {
	e, err := en.dir.QueueEntry(ctx, eff.Queue)
	if err != nil {
		return err
	}
	m, maxSize := &eff.Message, e.Settings.MaxMessageSize
	switch {
	case !e.Settings.Jobs.On():
		return broker.ErrNotJobQueue.With("only a job can be signalled or cancelled, and %q has no jobs; give it the setting jobs: {}", eff.Queue)
	case m.SessionID != "" || m.Delay != 0 || !m.At.IsZero() || m.Debounce != 0 || m.Priority != 0:
		return broker.ErrInvalid.With("a signal cannot have a session id, a delay, a priority or a debounce period")
	case eff.Kind == model.EffectSignal:
		err = model.CheckSignal(broker.JobSignal{Name: eff.Text, Body: m.Body}, maxSize)
	}
	return cmp.Or(err, model.CheckID("job id", m.MessageID, model.MaxIDChars), model.CheckOutgoing(m, maxSize))
}

// encodeSignal writes a send, so that a signal keeps its order with the sends to its queue, and receipts need no new kind.
func encodeSignal(e *model.Effect, uid, queue string, unit *model.Unit) []any {
	m, name := &e.Message, ""
	if e.Kind == model.EffectSignal {
		name = e.Text
	}
	rest := record.WithSignal(record.RestOf(m, m.MessageID), name)
	if e.Kind == model.EffectCancelJob {
		messageID := ""
		if unit != nil && len(unit.Messages) == 1 {
			messageID = unit.Messages[0].MessageID
		}
		rest = record.WithCaller(rest, queue, messageID)
	}
	rest = record.WithUID(rest, uid)
	return []any{"Q", record.Escape(e.Queue), "", record.SignalWait(m), "", rest, m.Body}
}
