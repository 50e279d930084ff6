package effect

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// checkSignal checks an EffectSignal or an EffectCancelJob.
func (en *Encoder) checkSignal(ctx context.Context, eff *broker.Effect) error {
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
	case eff.Kind == broker.EffectSignal:
		err = broker.JobSignal{Name: eff.Text, Body: m.Body}.Check(maxSize)
	}
	return cmp.Or(err, broker.CheckID("job id", m.MessageID, broker.MaxIDChars), broker.CheckOutgoing(m, maxSize))
}

// encodeSignal writes a send, so that a signal keeps its order with the sends to its queue, and receipts need no new kind.
func encodeSignal(e *broker.Effect, uid, queue string, unit *broker.Unit) []any {
	m, name := &e.Message, ""
	if e.Kind == broker.EffectSignal {
		name = e.Text
	}
	rest := record.WithSignal(record.RestOf(m, m.MessageID), name)
	if e.Kind == broker.EffectCancelJob {
		messageID := ""
		if unit != nil && len(unit.Messages) == 1 {
			messageID = unit.Messages[0].MessageID
		}
		rest = record.WithCaller(rest, queue, messageID)
	}
	rest = record.WithUID(rest, uid)
	return []any{"Q", record.Escape(e.Queue), "", record.SignalWait(m), "", rest, m.Body}
}
