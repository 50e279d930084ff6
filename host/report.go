package host

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
)

// report passes the results of the turn between start and end to the observer, counters and log.
func (d *delivery) report(results []broker.SettleResult, start, end time.Time) {
	m, lost := d.r.m, 0
	for i := range results {
		res := &results[i]
		if i >= len(d.sent) {
			break
		}
		m.count.settled[res.Consequence].Add(1)
		if span := d.sent[i].span; span != nil {
			span.Settled(Settled{Consequence: res.Consequence, Err: res.Err, Start: start, End: end})
		}
		if res.Consequence == broker.Lost {
			lost++
		}
		if res.Consequence != broker.Committed && res.Consequence != broker.Released {
			m.logFailure(&d.sent[i].settlement, res)
			m.refused(&d.sent[i].settlement, res)
			m.recordRefusal(&d.sent[i], res)
			if f := m.host.cfg.Failures; f != nil && d.sent[i].span == nil {
				d.tellFailure(f, &d.sent[i].settlement, Settled{Consequence: res.Consequence, Err: res.Err, Start: start, End: end})
			}
		}
		if res.Consequence == broker.Committed {
			m.logDeadLetters(&d.sent[i].settlement)
		}
	}
	d.leaseLost(lost)
	clear(d.sent)
	d.sent = d.sent[:0]
}

// tellFailure reports an unobserved failed attempt to f.
func (d *delivery) tellFailure(f Failures, s *broker.Settlement, settled Settled) {
	a := Attempt{Queue: d.r.m.queue, Plugin: d.r.m.name, Reader: d.rd.Name(), Number: attemptNumber(s.Unit), Unit: s.Unit}
	if s.Ran != nil {
		a.Digest = s.Ran.Digest
	}
	f.Failed(&a, s, settled)
}

// reportLost reports the attempts that ended but could not be settled. Units that never started do not count.
func (d *delivery) reportLost(left []finished) {
	lost := 0
	for i := range left {
		if left[i].settlement.Verdict == broker.VerdictRelease {
			if left[i].span != nil {
				left[i].span.Settled(d.interrupted())
			}
			if d.stalled && left[i].span != nil {
				lost++
			}
			continue
		}
		lost++
		d.r.m.count.settled[broker.Lost].Add(1)
		if left[i].span != nil {
			left[i].span.Settled(Settled{Consequence: broker.Lost, Err: broker.ErrLockLost, Stalled: d.stalled})
		}
	}
	d.leaseLost(lost)
}

// interrupted returns the outcome of an attempt that was stopped by a lost lease or by shutdown.
func (d *delivery) interrupted() Settled {
	if errors.Is(context.Cause(d.guests), errLeaseOver) {
		return Settled{Consequence: broker.Lost, Err: broker.ErrLockLost, Stalled: d.stalled}
	}
	return Settled{Consequence: broker.Released}
}

func (d *delivery) leaseLost(units int) {
	if units == 0 {
		return
	}
	m := d.r.m
	m.count.leaseLosses.Add(1)
	m.host.limitedLog.write(slog.LevelWarn, "lost "+m.queue, 1, "attempts lost their lock; their effects were discarded",
		slog.String("queue", m.queue), slog.String("plugin", m.name), slog.String("reader", d.rd.Name()), slog.Int("units", units))
	if o := m.host.cfg.Observer; o != nil {
		o.LeaseLost(m.queue, d.rd.Name(), units)
	}
}

// logFailure logs why an attempt did not commit, unless the same outcome was logged recently.
func (m *monitor) logFailure(s *broker.Settlement, res *broker.SettleResult) {
	text := failureText[res.Consequence]
	if !m.host.outcomes.first(m, loggedOutcome{text, s.ReasonFor(res.Consequence)}) {
		return
	}
	first := &s.Unit.Messages[0]
	attrs := []slog.Attr{
		slog.String("queue", m.queue), slog.String("plugin", m.name), slog.String("message_id", first.MessageID),
		slog.Int64("sequence_number", first.SequenceNumber), slog.Int("attempt", attemptNumber(s.Unit)),
	}
	switch {
	case res.Err != nil:
		attrs = append(attrs, slog.Any("error", res.Err))
	case s.Verdict == broker.VerdictDeadLetter:
		attrs = append(attrs, slog.String("reason", s.Reason), slog.String("description", s.Description))
	default:
		attrs = append(attrs, slog.String("error", s.FailReason+": "+s.FailText))
	}
	if s.Ran != nil && s.Ran.TraceID != "" {
		attrs = append(attrs, slog.String("trace_id", s.Ran.TraceID))
	}
	m.host.cfg.Log.LogAttrs(context.Background(), slog.LevelWarn, text, attrs...)
}

// logDeadLetters logs the messages that a committed unit dead-lettered, and why.
func (m *monitor) logDeadLetters(s *broker.Settlement) {
	for i := range s.Effects {
		e := &s.Effects[i]
		if e.Kind != broker.EffectDeadLetter || !m.host.outcomes.first(m, loggedOutcome{singleText, e.Reason}) {
			continue
		}
		msg := &s.Unit.Messages[e.Index]
		m.host.cfg.Log.LogAttrs(context.Background(), slog.LevelWarn, singleText,
			slog.String("queue", m.queue), slog.String("plugin", m.name), slog.String("message_id", msg.MessageID),
			slog.Int64("sequence_number", msg.SequenceNumber), slog.String("reason", e.Reason), slog.String("description", e.Text))
	}
}

const singleText = "a message was dead-lettered as part of a commit"

var failureText = [...]string{
	broker.Committed:    "attempt committed",
	broker.RolledBack:   "attempt failed; its messages will be retried",
	broker.DeadLettered: "messages were dead-lettered",
	broker.QueueTurned:  "attempt failed and turned the queue off",
	broker.Released:     "attempt was released",
	broker.Refused:      "effects of an attempt were rejected; its messages will be retried",
	broker.Lost:         "attempt lost its lock; its effects were discarded",
	broker.Postponed:    "attempt was postponed; it does not count as a failure",
}
