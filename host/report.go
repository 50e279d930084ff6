package host

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// reporter passes on what the deliveries of one plugin report: to the observer, the counters, the log and the host's timers.
type reporter struct {
	name, queue string
	plugin      *currentPlugin // told when a commit is rejected
	observer    Observer       // may be nil, like failures and recorder
	failures    Failures
	recorder    Recorder
	commits     CommitListener // the recorder, if it is one
	count       *counters
	log         *pluginLog
	outcomes    *outcomeLog
	backoffs    *backoffWatcher
	clock       *clock
	dueAt       func(time.Time) // schedules maintenance

	lastEmpty        atomic.Value // a time.Time
	isTopUnexplained atomic.Bool  // top is set without batch_wait, and the log has not said what that means for plain messages
}

func (r *reporter) turned(rd model.Reader, sent []finished, reply *model.TurnReply, start, end time.Time) {
	r.clock.observe(reply.Now, start, end)
	lost := 0
	for i := range min(len(sent), len(reply.Results)) {
		f, res := &sent[i], &reply.Results[i]
		switch res.Consequence {
		case model.Postponed:
			r.backoffs.watch(rd, f, reply.Now)
		case model.Lost:
			lost++
		}
		r.settled(rd, f, res, Settled{Consequence: res.Consequence, Err: res.Err, Start: start, End: end, WasLast: res.WasLast, Retried: res.Retried})
	}
	r.leaseLost(rd, lost)
	if r.isTopUnexplained.Load() && len(reply.Units) > 1 && reply.Units[0].Group == "" && r.isTopUnexplained.Swap(false) {
		r.log.write(slog.LevelInfo, "plain messages come one at a time despite top; batch_wait joins them")
	}
	r.count.turn(countUnits(reply.Units), reply.Waiting)
	if !reply.NextDue.IsZero() {
		r.dueAt(reply.NextDue)
	}
}

func (r *reporter) settled(rd model.Reader, f *finished, res *model.SettleResult, settled Settled) {
	r.count.addSettled(&f.settlement, res.Consequence, res.Retried)
	r.countJob(f, res.Consequence)
	if f.span != nil {
		f.span.Settled(settled)
	}
	switch res.Consequence {
	case model.Committed:
		if r.commits != nil {
			r.commits.Committed(&f.settlement)
		}
		if f.onCommit != nil {
			f.onCommit.Committed(&f.settlement)
		}
		r.logDeadLetters(&f.settlement)
		if res.Retried != model.Committed {
			r.logRetries(&f.settlement, res.Retried)
		}
		if f.span == nil && (IsRetry(f.settlement.Unit) || model.FailsMessage(&f.settlement) || model.Defers(&f.settlement)) {
			r.tellRecovery(rd, f, settled)
		}
	case model.Released:
	default:
		r.logFailure(&f.settlement, res)
		if res.Consequence == model.Refused {
			r.refused(f, res.Err)
		}
		if r.failures != nil && f.span == nil {
			r.failures.Failed(r.unobserved(rd, f), &f.settlement, settled)
		}
	}
}

func (r *reporter) tellRecovery(rd model.Reader, f *finished, settled Settled) {
	if listener, ok := r.failures.(recoveries); ok {
		listener.Recovered(r.unobserved(rd, f), &f.settlement, settled)
	}
}

// unobserved describes an attempt that no observer saw.
func (r *reporter) unobserved(rd model.Reader, f *finished) *Attempt {
	s := &f.settlement
	a := Attempt{Queue: r.queue, Plugin: r.name, Reader: rd.Name(), Number: attemptNumber(s.Unit), Unit: s.Unit, Start: f.start, Load: r.plugin.Load().load}
	if s.Ran != nil {
		a.Digest = s.Ran.Digest
	}
	return &a
}

func (r *reporter) foundEmpty(at time.Time) { r.lastEmpty.Store(at) }

func (r *reporter) lastFoundEmpty() time.Time {
	at, _ := r.lastEmpty.Load().(time.Time)
	return at
}

// abandoned counts the attempts that ended but could not be settled. Units that never started do not count.
func (r *reporter) abandoned(rd model.Reader, left []finished, leaseOver, stalled bool) {
	lost := 0
	for i := range left {
		f, outcome := &left[i], Settled{Consequence: model.Lost, Err: broker.ErrLockLost, Stalled: stalled}
		switch {
		case f.settlement.Verdict != model.VerdictRelease:
			lost++
			r.count.addSettled(&f.settlement, model.Lost, model.Lost)
		case !leaseOver: // the shutdown has interrupted it
			outcome = Settled{Consequence: model.Released}
		case stalled && f.span != nil:
			lost++
		}
		if f.span != nil {
			f.span.Settled(outcome)
		}
	}
	r.leaseLost(rd, lost)
}

func (r *reporter) leaseLost(rd model.Reader, units int) {
	if units == 0 {
		return
	}
	r.count.leaseLosses.Add(1)
	r.log.writeLimited(slog.LevelWarn, "lost", "attempts lost their lock; their effects were discarded", slog.String("reader", rd.Name()), slog.Int("units", units))
	if r.observer != nil {
		r.observer.LeaseLost(r.queue, rd.Name(), units)
	}
}

// refused corrects the trial and the record of an attempt whose commit the broker rejected.
func (r *reporter) refused(f *finished, why error) {
	if !errors.Is(why, broker.ErrGroupLocked) { // a conflict with another reader says nothing about the version
		r.plugin.Load().commitRejected(&f.settlement)
	}
	if r.recorder != nil {
		inv := Invocation{Queue: r.queue, Unit: f.settlement.Unit, Attempt: attemptNumber(f.settlement.Unit), Digest: f.digest}
		r.recorder.Refused(&inv, &Result{Settlement: f.settlement, Logs: f.logs}, why)
	}
}

// logFailure logs why an attempt did not commit, unless the same outcome was logged recently.
func (r *reporter) logFailure(s *model.Settlement, res *model.SettleResult) {
	text := failureText[res.Consequence]
	if !r.outcomes.first(r.log, loggedOutcome{text, s.ReasonFor(res.Consequence)}) {
		return
	}
	first := &s.Unit.Messages[0]
	attrs := []slog.Attr{
		slog.String("message_id", first.MessageID),
		slog.Int64("sequence_number", first.SequenceNumber), slog.Int("attempt", attemptNumber(s.Unit)),
	}
	switch {
	case res.Err != nil:
		attrs = append(attrs, slog.Any("error", res.Err))
	case s.Verdict == model.VerdictDeadLetter:
		attrs = append(attrs, slog.String("reason", s.Reason), slog.String("description", s.Description))
	default:
		attrs = append(attrs, slog.String("error", s.FailReason+": "+s.FailText))
	}
	if s.Ran != nil && s.Ran.TraceID != "" {
		attrs = append(attrs, slog.String("trace_id", s.Ran.TraceID))
	}
	r.log.write(slog.LevelWarn, text, attrs...)
}

// logDeadLetters logs the messages that a committed unit dead-lettered, and why.
func (r *reporter) logDeadLetters(s *model.Settlement) {
	for i := range s.Effects {
		e := &s.Effects[i]
		if e.Kind != model.EffectDeadLetter || !r.outcomes.first(r.log, loggedOutcome{singleText, e.Reason}) {
			continue
		}
		msg := &s.Unit.Messages[e.Index]
		r.log.write(slog.LevelWarn, singleText,
			slog.String("message_id", msg.MessageID),
			slog.Int64("sequence_number", msg.SequenceNumber), slog.String("reason", e.Reason), slog.String("description", e.Text))
	}
}

// logRetries logs the messages that a committed unit failed singly, each like an attempt of its own.
func (r *reporter) logRetries(s *model.Settlement, c model.Consequence) {
	for i := range s.Effects {
		if e := &s.Effects[i]; e.Kind == model.EffectRetry {
			one := model.Unit{Messages: s.Unit.Messages[e.Index : e.Index+1]}
			failed := model.Settlement{Unit: &one, Verdict: model.VerdictRollback, FailReason: model.ReasonRetried, FailText: e.RetryText()}
			r.logFailure(&failed, &model.SettleResult{Consequence: c})
		}
	}
}

const singleText = "a message was dead-lettered as part of a commit"

var failureText = [...]string{
	model.Committed:    "attempt committed",
	model.RolledBack:   "attempt failed; its messages will be retried",
	model.DeadLettered: "messages were dead-lettered",
	model.QueueTurned:  "attempt failed and turned the queue off",
	model.Released:     "attempt was released",
	model.Refused:      "effects of an attempt were rejected; its messages will be retried",
	model.Lost:         "attempt lost its lock; its effects were discarded",
	model.Postponed:    "attempt was postponed; it does not count as a failure",
}
