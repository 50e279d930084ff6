package host

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/model"
	"parley/internal/workflow"
)

// attempts runs the attempts of one plugin: with its runner, in its database, as a job or a workflow, and under its outage policy. It knows
// nothing of how units are fetched or settled.
type attempts struct {
	name      string
	template  Invocation // what all invocations have in common
	plugin    *currentPlugin
	observer  Observer // may be nil, like recorder, database and pinned
	recorder  Recorder
	database  Database
	jobs      *runningJobs
	pinned    PinnedVersions
	workflows workflow.Engine
	store     Store
	gate      Gate // may be nil

	outages        outagePolicy
	throttle       throttle
	breaker        *circuitBreaker
	streak         *runStreak
	running        *atomic.Int64
	onInstanceLost func()
	unloadable     unloadableVersions
}

// of returns the function that runs the units of rd. retired is closed when rd stops receiving.
func (a *attempts) of(rd model.Reader, slots int, retired <-chan struct{}) runUnit {
	slot := attemptSlot{inv: a.template, reader: rd.Name(), currentName: rd.Name, outages: rd, retired: retired}
	slot.inv.IsLastAttempt, slot.inv.ReportsCommits = rd.IsLastAttempt, true
	if rd.HasMemoryShare() {
		slot.share = rd
	}
	all := slices.Repeat([]attemptSlot{slot}, slots)
	return func(ctx context.Context, slot int, u *model.Unit) finished { return a.runAll(ctx, &all[slot], u) }
}

// attemptSlot holds the values that successive attempts in one slot reuse. A slot runs one unit at a time, and neither a Runner nor an Observer
// retains its arguments.
type attemptSlot struct {
	reader      string             // its first name, for spans
	currentName func() string      // of the reader, which changes when it recovers from a lost reply
	outages     model.OutageReader // the reader
	share       model.MemoryShare  // the reader, or nil if its queue has no share
	retired     <-chan struct{}

	inv  Invocation
	told Attempt // passed to the observer
	ran  Result  // the result passed to the observer

	committer *model.Ran // shared by the slot's commits, so it is replaced and never changed
}

// ranVersion returns the Ran of a commit. It allocates only when the version changes.
func (s *attemptSlot) ranVersion() *model.Ran {
	if s.committer == nil || s.committer.Digest != s.inv.Digest {
		s.committer = &model.Ran{Digest: s.inv.Digest}
	}
	return s.committer
}

// run makes one attempt at u. ctx ends it: at the end of the drain, or when the reader loses its lease.
func (a *attempts) run(ctx context.Context, own *attemptSlot, u *model.Unit) finished {
	before := a.breaker.state()
	if before != 0 && a.breaker.open() || a.gate != nil && !a.gate.MayRun(ctx) || own.share != nil && !own.share.MayStart() {
		return released(u)
	}
	throttled, admitted := a.throttle.admit(ctx, own.retired)
	if !admitted {
		return released(u)
	}
	return a.attempt(ctx, own, u, a.plugin.Load(), before, throttled)
}

// attempt runs u once the throttle has admitted it. before is the breaker's state at that time, and throttled is
// admit's counted result.
func (a *attempts) attempt(ctx context.Context, own *attemptSlot, u *model.Unit, p *plugin, before int64, throttled bool) finished {
	inv := &own.inv
	inv.Unit, inv.Attempt, inv.Trace = u, attemptNumber(u), nil
	if inv.FairKey = ""; p.callsOut {
		inv.FairKey = own.outages.FairKey(ctx, u)
	}
	inv.Digest = p.digestFor(inv)
	inv.Start, inv.Load = time.Now(), p.load
	span := a.startSpan(p, own)
	a.running.Add(1)
	res := &own.ran
	var tx Transaction
	if a.database == nil {
		*res = a.runHandler(ctx, p, own)
	} else {
		tx = a.runInTransaction(ctx, p, own)
	}
	a.running.Add(-1)
	res.Settlement.Unit = u
	model.SpareBatch(&res.Settlement)
	a.throttle.ended(res, throttled)
	handlerRan := a.database == nil || tx != nil
	a.outages.applyPostponementRules(&res.Settlement, handlerRan)
	if res.Fault != nil && errors.Is(res.Fault, model.ErrNotStarted) {
		res.Settlement.Refund = true
	}
	if res.InstanceLost {
		a.onInstanceLost()
	}
	if (res.Fault != nil || before != 0) && a.plugin.Load() == p { // a version that was replaced says nothing about the next
		a.breaker.attemptEnded(res, before)
	}
	if p.trial != nil && handlerRan && inv.Attempt == 1 {
		a.workflows.CountFarFailure(ctx, p.trial, inv.Digest, &res.Settlement)
	}
	model.AutoEnd(&res.Settlement)
	if own.share != nil && handlerRan && !own.share.MaySettle(ctx, &res.Settlement) {
		res.Settlement = model.Settlement{Unit: u, Verdict: model.VerdictRelease}
	}
	if span != nil {
		if reported := res.Telemetry; reported != nil {
			reported.Stable = reported.Digest == a.plugin.Load().digest
		}
		span.Ran(res)
	}
	if len(res.Settlement.Effects) > 0 {
		passTraceContext(u, res.Settlement.Effects)
	}
	if handlerRan && res.Settlement.Verdict == model.VerdictCommit {
		res.Settlement.Ran = own.ranVersion()
		if res.Workflow != nil && IsRetry(u) { // its trace has this commit, which must name its step
			res.Settlement.Ran = &model.Ran{Digest: inv.Digest, Step: res.Workflow.Summary()}
		}
	}
	if tx != nil {
		a.endTransaction(ctx, p, tx, res, span)
	}
	if v := res.Settlement.Verdict; v == model.VerdictRollback || v == model.VerdictDeadLetter || v == model.VerdictPostpone {
		res.Settlement.Ran = &model.Ran{Digest: inv.Digest, TraceID: traceOf(inv.Traceparent()), Step: res.Workflow.Summary()}
	}
	recovered := a.outages.applyOutage(res)
	if a.recorder != nil {
		a.recorder.Ended(inv, res)
	}
	f := finished{settlement: res.Settlement, span: span, recovered: recovered, digest: inv.Digest, logs: res.Logs, inHandler: res.Elapsed}
	f.job, f.start, f.onCommit = jobEvidence{res.Workflow, p.trial}, inv.Start, res.OnCommit
	*res = Result{}
	return f
}

// released returns the result that releases u without an attempt.
func released(u *model.Unit) finished {
	return finished{settlement: model.Settlement{Unit: u, Verdict: model.VerdictRelease, Refund: true}}
}

// traceOf is the id of the trace in a W3C traceparent, version-trace-span-flags; "" without one.
func traceOf(traceparent string) string {
	_, rest, _ := strings.Cut(traceparent, "-")
	id, _, _ := strings.Cut(rest, "-")
	return id
}

// startSpan tells the observer that the attempt of own starts. It returns nil when nobody observes it.
func (a *attempts) startSpan(p *plugin, own *attemptSlot) AttemptSpan {
	if a.observer == nil {
		return nil
	}
	own.told = Attempt{
		Queue: own.inv.Queue, Plugin: a.name, Digest: own.inv.Digest, Reader: own.reader,
		Number: own.inv.Attempt, Unit: own.inv.Unit, Start: own.inv.Start, Load: own.inv.Load,
	}
	switch {
	case p.trial == nil || own.inv.Attempt > 1:
	case own.inv.Digest == p.trial.Canary:
		own.told.Trial = "canary"
	case own.inv.Digest == p.digest:
		own.told.Trial = "stable"
	}
	span := a.observer.Attempt(&own.told)
	if span != nil {
		own.inv.Trace = span
	}
	return span
}

// attemptNumber returns the 1-based attempt number: one more than the highest count of failures and postponements among u's messages.
func attemptNumber(u *model.Unit) int {
	n := 0
	for i := range u.Messages {
		n = max(n, u.Messages[i].DeliveryCount+model.Postponements(&u.Messages[i]))
	}
	return n + 1
}
