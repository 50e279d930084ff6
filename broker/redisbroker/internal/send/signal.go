package send

import (
	"cmp"
	"context"
	"errors"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// sendSignal is SendWith for the options Signal and AsSignal. The signal is the last message of its call.
func (ss *Senders) sendSignal(ctx context.Context, queue string, opt broker.SendOptions, msgs []broker.Outgoing) (model.SendResult, error) {
	signal := opt.Signal
	switch {
	case len(msgs) != 1 || signal != nil && opt.AsSignal != "":
		return model.SendResult{}, broker.ErrInvalid.With("a send with a signal has one message, and either Signal or AsSignal")
	case msgs[0].MessageID == "" || msgs[0].Debounce != 0:
		return model.SendResult{}, broker.ErrInvalid.With("a job that is signalled needs an id, and cannot be debounced in the same call")
	case signal == nil:
		signal = &broker.JobSignal{Name: opt.AsSignal}
	default:
		sender := record.SignalProperties(cmp.Or(signal.Traceparent, msgs[0].Properties[broker.PropertyTraceparent]))
		msgs = []broker.Outgoing{msgs[0], {MessageID: msgs[0].MessageID, Body: signal.Body, Properties: sender}}
	}
	effect := model.Effect{Kind: model.EffectSignal, Queue: queue, Text: signal.Name, Message: msgs[len(msgs)-1]}
	if err := ss.effects.CheckEffect(ctx, nil, &effect); err != nil {
		return model.SendResult{}, err
	}
	sent, err := ss.sendWith(ctx, queue, opt, signal, nil, msgs)
	switch {
	case errors.Is(err, broker.ErrUnknownStored) && opt.IdempotencyKey == "":
		return sent, broker.ErrUnknownStored.With("job %q may have got the signal; an idempotency key makes a repeat safe", msgs[0].MessageID)
	case err != nil:
		return sent, err
	}
	sent.Receipts[len(msgs)-1].Duplicate = false // the script reports a signal as dropped, because it has no sequence number
	sent.Receipts = sent.Receipts[:1]
	return sent, nil
}

// encodeSignal adds m as the job's signal.
func (j *sendJob) encodeSignal(m *broker.Outgoing, r *model.Receipt) {
	uid, rest := record.NewUID(), record.RestOf(m, m.MessageID)
	if j.key != nil {
		rest = record.WithDelivery(rest, j.key.delivery)
	}
	if j.signal.Key != "" {
		uid = record.SignalKey(j.signal)
	} else if j.key != nil {
		uid = j.key.uid(len(j.ids))
	}
	rest = record.WithUID(record.WithSignal(rest, j.signal.Name), uid)
	j.args = append(j.args, "", rest, m.Body, record.SignalWait(m), "", "")
	j.ids, r.MessageID = append(j.ids, m.MessageID), m.MessageID
	j.timed, j.alone = true, true
}

// signalRejection explains the answer REJECTED of the script append.
func signalRejection(code, queue, id string) error {
	switch code {
	case "NO_JOBS":
		return broker.ErrNotJobQueue.With("queue %q no longer has jobs", queue)
	case "ENDED":
		return broker.ErrJobStatus.With("job %q has ended, and queue %q drops its start as a duplicate; use another id", id, queue)
	case "OTHER_OWNER":
		return broker.ErrJobStatus.With("another sender has used the id %q; choose another", id)
	}
	return broker.ErrJobDataSize.With("job %q has no room for the signal until it awaits its unread ones, or restarts; send it again later", id)
}
