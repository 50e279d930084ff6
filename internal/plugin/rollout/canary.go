package rollout

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"parley/host"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/workflow"
)

// Canary is a host.Runner that gives a share of the units to a new plugin version, and the rest to the current one. A message that the new version
// fails is retried at once on the current version, without counting towards any limit, and its conversation group stays there. All methods are safe
// for concurrent use.
type Canary struct {
	versions
	share   Share
	stopped atomic.Bool
	paused  atomic.Bool
	alarm   chan struct{}

	jobs            host.JobTrial
	canary, current tally
	back            [Parts / 64]atomic.Uint64 // bitmap of the group partitions that fell back to the current version

	canaryRequests, currentRequests tally

	mu        sync.Mutex
	jobCounts model.Trial   // protected by mu
	replies   recentReplies // protected by mu
	backHere  []uint16      // those that fell back because of this host, in order; protected by mu
}

// tally is a model.Tally that is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	counts model.Tally
}

func (t *tally) add(change model.Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts = t.counts.Plus(change)
}

func (t *tally) addRequest(isUnanswered bool) {
	change := model.Tally{Units: 1}
	if isUnanswered {
		change.Failed = 1
	}
	t.add(change)
}

// addUnit leaves a job to countJob.
func (t *tally) addUnit(u *model.Unit, counts model.Tally) {
	isEvidence := counts.Failed > 0 || !workflow.HasOnlyErrors(u)
	if isEvidence && !isJob(u) {
		t.add(counts)
	}
}

func (t *tally) get() model.Tally {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts
}

// NewCanary returns a Canary that gives the fraction of (0 to 1) of the units to canary. The caller must close both runners once the host
// no longer uses them.
func NewCanary(current, canary host.Runner, of float64) *Canary {
	c := &Canary{
		versions: versions{current, canary}, share: Share{Digest: canary.Digest(), Of: of}, alarm: make(chan struct{}, 1),
	}
	c.jobs.Count, c.jobs.Pause, c.jobs.Canary = c.countJob, c.noteStoppedService, canary.Digest()
	return c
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
	case c.stopped.Load() || c.paused.Load() || !mayTry(inv.Queue, inv.Attempt):
		return false
	case inv.Unit.Group == "":
		return c.share.holdsPlain(inv.Unit.Messages[0].SequenceNumber)
	}
	part := c.share.Part(inv.Unit.Group)
	return c.share.holds(part) && !c.wentBack(part)
}

// Run implements host.Runner. If the canary fails to start, the call also takes the time to run the current version.
func (c *Canary) Run(ctx context.Context, inv *host.Invocation) host.Result {
	if inv.Workflow.IsPinned() && c.Tries(inv.Digest) { // a workflow or its child cannot fall back to the other version
		return c.versions[1].Run(ctx, inv)
	}
	if inv.Digest == c.share.Digest {
		if res := c.versions[1].Run(ctx, inv); !errors.Is(res.Fault, model.ErrNotStarted) {
			return c.onTrial(res, inv.Unit)
		}
		c.canary.add(model.FailedTally(inv.Unit))
		c.fallBack(inv.Unit) // its handler never ran, so the current version can take the unit at once
		inv.Digest = c.versions[0].Digest()
		return c.versions[0].Run(ctx, inv)
	}
	res := c.versions[0].Run(ctx, inv)
	if res.Settlement.Verdict != model.VerdictRelease && !inv.Workflow.IsPinned() && mayTry(inv.Queue, inv.Attempt) {
		c.current.addUnit(inv.Unit, model.TallyOf(inv.Unit, &res.Settlement))
		if isEarlyRequest(inv.Unit) && !failed(&res.Settlement) {
			c.currentRequests.addRequest(!hasEffect(res.Settlement.Effects, model.EffectSend, inv.Unit.Messages[0].Conversation))
		}
	}
	return res
}

// Tries reports whether the version on trial has that digest.
func (c *Canary) Tries(digest string) bool { return digest == c.share.Digest }

// failed reports whether a handler failed, was postponed, or dead-lettered or retried messages. Both versions are evaluated alike, so an outage that
// hits both aborts nothing.
func failed(s *model.Settlement) bool {
	return s.Verdict == model.VerdictRollback || s.Verdict == model.VerdictPostpone || model.FailsMessage(s)
}

// mayRepeatWrites reports whether a commit dead-letters a message and also sends or writes. Nothing says which message a write was for, so the
// current version would repeat those for the dead letter. A handler that calls Retry expects that.
func mayRepeatWrites(res *host.Result) bool {
	effects := res.Settlement.Effects
	hasWrites := len(res.Statements)+res.OmittedStatements > 0 || slices.ContainsFunc(effects, func(e model.Effect) bool { return !e.SettlesMessage() })
	return hasWrites && slices.ContainsFunc(effects, func(e model.Effect) bool { return e.Kind == model.EffectDeadLetter })
}

// onTrial counts an attempt of the canary and limits its result: the current version gets each message that it does not commit.
func (c *Canary) onTrial(res host.Result, u *model.Unit) host.Result {
	s := &res.Settlement
	if s.Verdict == model.VerdictRelease {
		s.Trial = isJob(u) // the engine makes it a failure if the workflow has broken a rule
		return res
	}
	switch counts := model.TallyOf(u, s); {
	case !failed(s):
		c.noteReply(u, s.Effects)
		if isEarlyRequest(u) {
			c.canaryRequests.addRequest(!slices.ContainsFunc(s.Effects, mayLeadToAnswer))
		}
		c.canary.addUnit(u, counts)
		if counts.Failed > 0 { // it ends a dialog with an error, and commits, since that may be the right answer
			c.judge(u)
		}
	case s.Verdict == model.VerdictPostpone: // the group stays with the canary, or an outage would leave it no traffic to recover with
		c.canary.addUnit(u, counts)
		c.judge(u)
	case u.IsBatch() && counts.Succeeded() > 0 && !mayRepeatWrites(&res):
		c.canary.add(counts)
		c.judge(u)
		retryFailedMessages(s)
	default:
		counts.Discarded = counts.Succeeded()
		c.canary.addUnit(u, counts)
		c.fallBack(u)
		again := model.Settlement{Unit: s.Unit, Verdict: model.VerdictRollback, FailReason: s.FailReason, FailText: s.FailText}
		if s.Verdict != model.VerdictRollback {
			again.FailReason, again.FailText = model.ReasonHandlerError, deadLetterText(s)+noDeadLetters
		}
		*s = again
	}
	s.Trial = true
	return res
}

const noDeadLetters = "; a canary makes no dead letters: the version that runs decides"

// retryFailedMessages has a commit pass the messages that it fails to the current version at once.
func retryFailedMessages(s *model.Settlement) {
	for i := range s.Effects {
		switch e := &s.Effects[i]; e.Kind {
		case model.EffectDeadLetter:
			text := deadLetterText(&model.Settlement{Reason: e.Reason, Description: e.Text})
			*e = model.Effect{Kind: model.EffectRetry, Index: e.Index, Text: text + noDeadLetters}
		case model.EffectRetry:
			e.After = 0
		}
	}
}

// deadLetterText is the reason and description of the first dead letter of s, or else the error of its first retry.
func deadLetterText(s *model.Settlement) string {
	reason, description := s.Reason, s.Description
	if i := slices.IndexFunc(s.Effects, func(e model.Effect) bool { return e.Kind == model.EffectDeadLetter }); i >= 0 {
		reason, description = s.Effects[i].Reason, s.Effects[i].Text
	} else if i := slices.IndexFunc(s.Effects, func(e model.Effect) bool { return e.Kind == model.EffectRetry }); i >= 0 {
		return s.Effects[i].RetryText()
	}
	return strings.TrimSuffix(cmp.Or(reason, model.OutcomeDeadLettered)+": "+description, ": ")
}

// Refused implements host.Versioned.
func (c *Canary) Refused(u *model.Unit) {
	if all := model.FailedTally(u); workflow.HasOnlyErrors(u) {
		c.canary.add(all)
	} else if !isJob(u) {
		c.canary.add(all.Less(model.Tally{Units: all.Units})) // it was counted as a commit
	}
	c.fallBack(u)
}

// fallBack follows a failure of the canary, and moves u's group back to the current version.
func (c *Canary) fallBack(u *model.Unit) {
	if u.Group != "" {
		if part := c.share.Part(u.Group); c.goBack(part) {
			c.mu.Lock()
			c.backHere = append(c.backHere, part)
			c.mu.Unlock()
		}
	}
	c.judge(u)
}

// judge stops the canary if this host's counts show that it is worse, and signals Alarm. Jobs are judged only by the sum of all
// hosts, because one host takes back what another has counted.
func (c *Canary) judge(u *model.Unit) {
	if !isJob(u) && Worse(c.canary.get(), c.current.get()) {
		c.stopped.Store(true)
	}
	c.raiseAlarm()
}

func (c *Canary) raiseAlarm() { sleep.Wake(c.alarm) }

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

// Alarm returns a channel that is signalled when the canary has failed since the last receive.
func (c *Canary) Alarm() <-chan struct{} { return c.alarm }

// Stop routes all units to the current version.
func (c *Canary) Stop() { c.stopped.Store(true) }

// SetPaused routes new work to the current version, or ends that.
func (c *Canary) SetPaused(isPaused bool) { c.paused.Store(isPaused) }
