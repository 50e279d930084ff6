package rollout

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"parley/broker"
	"parley/host"
)

// Canary is a host.Runner that gives a share of the units to a new plugin version, and the rest to the current one. A unit that the new version
// fails is retried at once on the current version, without counting towards any limit, and its conversation group stays there. All methods are safe
// for concurrent use.
type Canary struct {
	versions
	share   Share
	stopped atomic.Bool
	alarm   chan struct{}

	canary, current tally
	back            [Parts / 64]atomic.Uint64 // bitmap of the group partitions that fell back to the current version

	mu       sync.Mutex
	backHere []uint16 // those that fell back because of this host, in order; protected by mu
}

// tally is a broker.Tally that is safe for concurrent use.
type tally struct{ units, failed atomic.Int64 }

func (t *tally) add(failed bool) {
	t.units.Add(1)
	if failed {
		t.failed.Add(1)
	}
}

func (t *tally) get() broker.Tally {
	failed := t.failed.Load() // read first, so that failures never exceed units
	return broker.Tally{Units: t.units.Load(), Failed: failed}
}

// NewCanary returns a Canary that gives the fraction of (0 to 1) of the units to canary. The caller must close both runners once the host
// no longer uses them.
func NewCanary(current, canary host.Runner, of float64) *Canary {
	return &Canary{
		versions: versions{current, canary}, share: Share{Digest: canary.Digest(), Of: of}, alarm: make(chan struct{}, 1),
	}
}

// Version implements host.Versioned.
func (c *Canary) Version(inv *host.Invocation) string {
	if c.gets(inv) {
		return c.share.Digest
	}
	return c.versions[0].Digest()
}

func (c *Canary) gets(inv *host.Invocation) bool {
	switch {
	case c.stopped.Load() || !mayTry(inv.Queue, inv.Attempt):
		return false
	case inv.Unit.Group == "":
		return c.share.holdsPlain(inv.Unit.Messages[0].SequenceNumber)
	}
	part := c.share.Part(inv.Unit.Group)
	return c.share.holds(part) && !c.wentBack(part)
}

// Run implements host.Runner. If the canary fails to start, the call also takes the time to run the current version.
func (c *Canary) Run(ctx context.Context, inv *host.Invocation) host.Result {
	if inv.Workflow.IsPinned() {
		return c.runPinned(ctx, inv)
	}
	if inv.Digest == c.share.Digest {
		if res := c.versions[1].Run(ctx, inv); !errors.Is(res.Fault, host.ErrNotStarted) {
			return c.onTrial(res, inv.Unit)
		}
		c.fails(inv.Unit) // its handler never ran, so the current version can take the unit at once
		inv.Digest = c.versions[0].Digest()
		return c.versions[0].Run(ctx, inv)
	}
	res := c.versions[0].Run(ctx, inv)
	if res.Settlement.Verdict != broker.VerdictRelease && mayTry(inv.Queue, inv.Attempt) {
		c.current.add(failed(&res.Settlement))
	}
	return res
}

// Tries reports whether the version on trial has that digest.
func (c *Canary) Tries(digest string) bool { return digest == c.share.Digest }

// runPinned runs a workflow or its child in the workflow's version. It is counted like any attempt, but cannot fall back to the other version.
func (c *Canary) runPinned(ctx context.Context, inv *host.Invocation) host.Result {
	version, counts := c.versions[0], &c.current
	if c.Tries(inv.Digest) {
		version, counts = c.versions[1], &c.canary
	}
	res := version.Run(ctx, inv)
	if res.Settlement.Verdict != broker.VerdictRelease && mayTry(inv.Queue, inv.Attempt) {
		if counts.add(failed(&res.Settlement)); counts == &c.canary && failed(&res.Settlement) {
			c.judge()
		}
	}
	return res
}

// failed reports whether a handler failed, was postponed, or dead-lettered messages. Both versions are evaluated alike, so an outage that hits both aborts
// nothing.
func failed(s *broker.Settlement) bool {
	return s.Verdict == broker.VerdictRollback || s.Verdict == broker.VerdictPostpone || broker.Buries(s)
}

// onTrial counts an attempt of the canary and limits its result: either it commits, or the current version gets the unit.
func (c *Canary) onTrial(res host.Result, u *broker.Unit) host.Result {
	s := &res.Settlement
	if s.Verdict == broker.VerdictRelease {
		return res
	}
	if !failed(s) {
		c.canary.add(false)
		s.Trial = true
		return res
	}
	if s.Verdict == broker.VerdictPostpone { // the group stays with the canary, or an outage would leave it no traffic to recover with
		c.canary.add(true)
		c.judge()
		s.Trial = true
		return res
	}
	c.fails(u)
	again := broker.Settlement{Unit: s.Unit, Verdict: broker.VerdictRollback, FailReason: s.FailReason, FailText: s.FailText, Trial: true}
	if s.Verdict != broker.VerdictRollback {
		again.FailReason, again.FailText = broker.ReasonHandlerError, "a canary makes no dead letters: the version that runs decides"
	}
	res.Settlement = again
	return res
}

// Refused implements host.Versioned.
func (c *Canary) Refused(u *broker.Unit) {
	c.canary.units.Add(-1) // it was counted as a commit
	c.fails(u)
}

// fails counts a canary failure, moves u's group back to the current version, and stops the canary if this host's
// counts show that it is worse.
func (c *Canary) fails(u *broker.Unit) {
	c.canary.add(true)
	if u.Group != "" {
		if part := c.share.Part(u.Group); c.goBack(part) {
			c.mu.Lock()
			c.backHere = append(c.backHere, part)
			c.mu.Unlock()
		}
	}
	c.judge()
}

// judge stops the canary if this host's counts show that it is worse, and signals Alarm.
func (c *Canary) judge() {
	if Worse(c.canary.get(), c.current.get()) {
		c.stopped.Store(true)
	}
	select {
	case c.alarm <- struct{}{}:
	default:
	}
}

// wentBack reports whether the groups of a partition have fallen back to the current version for good.
func (c *Canary) wentBack(part uint16) bool { return c.back[part/64].Load()&(1<<(part%64)) != 0 }

// goBack moves a partition to the current version, and reports whether that is a change.
func (c *Canary) goBack(part uint16) bool {
	bit := uint64(1) << (part % 64)
	return c.back[part/64].Or(bit)&bit == 0
}

// SendBack moves the given partitions to the current version, because the canary failed on them on another host.
func (c *Canary) SendBack(parts []uint16) {
	for _, part := range parts {
		c.goBack(part)
	}
}

// WentBack returns the partitions that fell back because of this host, skipping the first n.
func (c *Canary) WentBack(n int) []uint16 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.backHere[n:len(c.backHere):len(c.backHere)]
}

// Counts returns what this host has counted of both versions.
func (c *Canary) Counts() (canary, current broker.Tally) { return c.canary.get(), c.current.get() }

// Alarm returns a channel that is signalled when the canary has failed since the last receive.
func (c *Canary) Alarm() <-chan struct{} { return c.alarm }

// Stop routes all units to the current version.
func (c *Canary) Stop() { c.stopped.Store(true) }
