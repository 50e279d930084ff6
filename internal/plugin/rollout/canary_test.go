package rollout

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func commits(*host.Invocation) model.Settlement { return model.Settlement{} }

func breaks(*host.Invocation) model.Settlement {
	return model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonTrap, FailText: "unreachable", Pause: -1}
}

func buries(*host.Invocation) model.Settlement {
	return model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "No", Effects: nil}
}

func buriesOne(*host.Invocation) model.Settlement {
	return model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "out"}, {Kind: model.EffectDeadLetter}}}
}

// first is the first attempt at a unit of group.
func first(c *Canary, group string) *host.Invocation {
	inv := &host.Invocation{Queue: "q", Attempt: 1, Unit: &model.Unit{Group: group, Messages: make([]broker.Message, 1)}}
	inv.Digest = c.Version(inv)
	return inv
}

// TestWhatACanaryFailsAtLeavesNothing: whatever it does instead of a commit becomes a rollback without effects, on trial and without a pause, and its group
// goes back for good.
func TestWhatACanaryFailsAtLeavesNothing(t *testing.T) {
	for name, handle := range map[string]func(*host.Invocation) model.Settlement{"breaks": breaks, "buries": buries, "buries one": buriesOne} {
		c := NewCanary(&fake{digest: "old", handle: commits}, &fake{digest: "new", handle: handle}, 1)
		inv := first(c, "s:a")
		s := c.Run(t.Context(), inv).Settlement
		if inv.Digest != "new" || s.Verdict != model.VerdictRollback || !s.Trial || s.Pause != 0 || len(s.Effects) > 0 || s.FailReason == "" || s.Unit != inv.Unit {
			t.Errorf("%s: version %s settles %+v", name, inv.Digest, s)
		}
		if a, b := first(c, "s:a").Digest, first(c, "s:b").Digest; a != "old" || b != "new" {
			t.Errorf("%s: then the group has the %s version, and another one the %s", name, a, b)
		}
		if parts := c.WentBack(0); len(parts) != 1 || parts[0] != c.share.Part("s:a") || len(c.WentBack(1)) != 0 {
			t.Errorf("%s: parts %v went back", name, parts)
		}
		if canary, _ := c.Counts(); canary != (model.Tally{Units: 1, Failed: 1}) {
			t.Errorf("%s: counted %+v", name, canary)
		}
	}
}

func TestACommitOfACanaryThatIsRefusedCountsAsAFailure(t *testing.T) {
	c := NewCanary(&fake{digest: "old", handle: commits}, &fake{digest: "new", handle: commits}, 1)
	inv := first(c, "s:a")
	if s := c.Run(t.Context(), inv).Settlement; s.Verdict != model.VerdictCommit || !s.Trial {
		t.Errorf("settled %+v", s)
	}
	c.Refused(inv.Unit)
	if canary, _ := c.Counts(); canary != (model.Tally{Units: 1, Failed: 1}) || first(c, "s:a").Digest != "old" {
		t.Errorf("counted %+v", canary)
	}
}

// TestACanaryThatDoesNotStartHoldsUpNothing: the version that runs makes the attempt, so the host sees no fault and gives the plugin no rest.
func TestACanaryThatDoesNotStartHoldsUpNothing(t *testing.T) {
	c := NewCanary(&fake{digest: "old", handle: commits}, &fake{digest: "new", fault: fmt.Errorf("%w: no memory", model.ErrNotStarted)}, 1)
	inv := first(c, "s:a")
	if res := c.Run(t.Context(), inv); res.Fault != nil || res.Settlement.Verdict != model.VerdictCommit || res.Settlement.Trial || inv.Digest != "old" {
		t.Errorf("version %s: %+v", inv.Digest, res)
	}
	away := NewCanary(&fake{digest: "old", handle: commits}, &fake{digest: "new", fault: model.ErrNoAnswer}, 1)
	if res := away.Run(t.Context(), first(away, "s:a")); !errors.Is(res.Fault, model.ErrNoAnswer) {
		t.Errorf("without an answer of the broker: %+v", res)
	}
	if canary, _ := away.Counts(); canary.Units != 0 {
		t.Errorf("that counted: %+v", canary)
	}
}

// TestACanaryStopsByItself: a host that has seen enough waits for nobody.
func TestACanaryStopsByItself(t *testing.T) {
	c := NewCanary(&fake{digest: "old", handle: commits}, &fake{digest: "new", handle: breaks}, 0.5)
	for i := range 200 {
		c.Run(t.Context(), first(c, fmt.Sprint("s:", i)))
	}
	canary, current := c.Counts()
	if canary.Units > 50 || canary.Units+current.Units != 200 {
		t.Errorf("the canary had %+v, and the other %+v", canary, current)
	}
	select {
	case <-c.Alarm():
	default:
		t.Error("there was no alarm")
	}
}

func TestTheHostAsksBothVersions(t *testing.T) {
	old, next := &fake{digest: "old"}, &fake{digest: "new"}
	var r host.Runner = NewCanary(old, next, 0.5)
	r.(host.Spared).MakeSpare(context.Background())
	if made := r.(host.Inspected).Inspect().SparesMade; made != 2 || r.Digest() != "old" {
		t.Errorf("%d spares were made, digest %s", made, r.Digest())
	}
	r.(host.IdleCloser).CloseIdle(0)
	if old.spares+next.spares != 0 {
		t.Error("a version keeps its idle instances")
	}
}

// Counts returns what this host has counted of both versions.
func (c *Canary) Counts() (canary, current model.Tally) {
	counts := c.Trial()
	return counts.Canary, counts.Current
}
