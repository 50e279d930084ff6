package host

import (
	"context"
	"errors"
	"strings"
	"time"

	"parley/broker"
)

// attempts runs the attempts of one reader. Each slot runs one unit at a time, and neither a Runner nor an Observer retains its arguments, so they can
// be reused.
type attempts struct {
	m       *monitor
	reader  string
	retired <-chan struct{} // closed when the reader stops receiving; nil: never
	slots   []attemptSlot

	currentName func() string       // of the reader, which changes when it recovers from a lost reply
	outages     broker.OutageReader // the reader, or nil if it is not an OutageReader
}

// attemptSlot holds the values that successive attempts in one slot reuse.
type attemptSlot struct {
	inv  Invocation
	told Attempt // passed to the observer
	ran  Result  // the result passed to the observer

	committer *broker.Ran // shared by the slot's commits, so it is replaced and never changed
}

// ranVersion returns the Ran of a commit. It allocates only when the version changes.
func (s *attemptSlot) ranVersion() *broker.Ran {
	if s.committer == nil || s.committer.Digest != s.inv.Digest {
		s.committer = &broker.Ran{Digest: s.inv.Digest}
	}
	return s.committer
}

func newAttempts(m *monitor, reader string, slots int) *attempts {
	a := &attempts{m: m, reader: reader, slots: make([]attemptSlot, slots)}
	for i := range a.slots {
		a.slots[i].inv = Invocation{Queue: m.queue, Now: m.host.cfg.Now, Effects: m.host.cfg.Readers, Namespace: m.host.cfg.Namespace, Recorder: m.recorder}
	}
	return a
}

// run makes one attempt at u in slot. ctx ends it: at the end of the drain, or when the reader loses its lease.
func (a *attempts) run(ctx context.Context, slot int, u *broker.Unit) finished {
	m := a.m
	before := m.breaker.openUntil.Load()
	if before != 0 && m.breaker.open() {
		return released(u)
	}
	throttled, admitted := m.throttle.admit(ctx, a.retired)
	if !admitted {
		return released(u)
	}
	return a.attempt(ctx, slot, u, m.runner.Load(), before, throttled)
}

// attempt runs u once the throttle has admitted it. before is the breaker's openUntil at that time, and throttled is
// admit's counted result.
func (a *attempts) attempt(ctx context.Context, slot int, u *broker.Unit, p *plugin, before int64, throttled bool) finished {
	m := a.m
	own := &a.slots[slot]
	inv := &own.inv
	inv.Unit, inv.Attempt, inv.Trace = u, attemptNumber(u), nil
	if inv.FairKey = ""; p.callsOut && a.outages != nil {
		inv.FairKey = a.outages.FairKey(ctx, u)
	}
	inv.Digest = p.digestFor(inv)
	span := a.startSpan(own)
	m.count.running.Add(1)
	res := &own.ran
	var tx Transaction
	if m.database == nil {
		*res = a.runHandler(ctx, p, inv)
	} else {
		tx = a.runInTransaction(ctx, p, inv, res)
	}
	m.count.running.Add(-1)
	res.Settlement.Unit = u
	m.throttle.ended(res, throttled)
	handlerRan := m.database == nil || tx != nil
	m.applyPostponementRules(&res.Settlement, handlerRan)
	if res.Fault != nil && errors.Is(res.Fault, ErrNotStarted) {
		res.Settlement.Refund = true
	}
	if res.InstanceLost {
		m.host.spares.request(m)
	}
	if (res.Fault != nil || before != 0) && m.runner.Load() == p { // a version that was replaced says nothing about the next
		m.attemptEnded(res, before)
	}
	broker.AutoEnd(&res.Settlement)
	if span != nil {
		span.Ran(res)
	}
	if len(res.Settlement.Effects) > 0 {
		passTraceContext(u, res.Settlement.Effects)
	}
	if handlerRan && res.Settlement.Verdict == broker.VerdictCommit {
		res.Settlement.Ran = own.ranVersion()
	}
	if tx != nil {
		a.endTransaction(ctx, p, tx, res, span)
	}
	if v := res.Settlement.Verdict; v == broker.VerdictRollback || v == broker.VerdictDeadLetter || v == broker.VerdictPostpone {
		res.Settlement.Ran = &broker.Ran{Digest: inv.Digest, TraceID: traceOf(inv.Traceparent()), Step: res.Workflow.Summary()}
	}
	recovered := m.applyOutage(res)
	if m.recorder != nil {
		m.recorder.Ended(inv, res)
	}
	f := finished{settlement: res.Settlement, span: span, recovered: recovered, digest: inv.Digest, logs: res.Logs, inHandler: res.Elapsed}
	*res = Result{}
	return f
}

// released returns the result that releases u without an attempt.
func released(u *broker.Unit) finished {
	return finished{settlement: broker.Settlement{Unit: u, Verdict: broker.VerdictRelease, Refund: true}}
}

// traceOf is the id of the trace in a W3C traceparent, version-trace-span-flags; "" without one.
func traceOf(traceparent string) string {
	_, rest, _ := strings.Cut(traceparent, "-")
	id, _, _ := strings.Cut(rest, "-")
	return id
}

// startSpan tells the observer that the attempt of own starts. It returns nil when nobody observes it.
func (a *attempts) startSpan(own *attemptSlot) AttemptSpan {
	o := a.m.host.cfg.Observer
	if o == nil {
		return nil
	}
	own.told = Attempt{
		Queue: a.m.queue, Plugin: a.m.name, Digest: own.inv.Digest, Reader: a.reader,
		Number: own.inv.Attempt, Unit: own.inv.Unit, Start: time.Now(),
	}
	span := o.Attempt(&own.told)
	if span != nil {
		own.inv.Trace = span
	}
	return span
}

// attemptNumber returns the 1-based attempt number: one more than the highest count of failures and postponements among u's messages.
func attemptNumber(u *broker.Unit) int {
	n := 0
	for i := range u.Messages {
		n = max(n, u.Messages[i].DeliveryCount+u.Messages[i].Postponements())
	}
	return n + 1
}
