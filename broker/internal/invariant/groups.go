package invariant

import (
	"fmt"
)

// Test failure texts for inconsistent group state.
const (
	readyAllTheSame = "free: false, but ready: true"
	restsAllTheSame = "parked: false, but in retry: true"
)

// group checks that a locked group's holder has one of its messages, and that a free group with a backlog is deliverable.
func (c *Checker) group(g Group) {
	a := About{Group: g.Name, Reader: g.Lock.Holder}
	if !g.Locked {
		if g.Ready {
			c.report(ReadyLocked, a, "a lock", "none")
		}
		if g.Backlog > 0 {
			a.Number = int64(g.Backlog)
			c.report(BacklogLocked, a, "a lock", "none")
		}
		return
	}
	if g.Waiting != g.Backlog {
		c.report(BacklogCounted, a, g.Backlog, g.Waiting)
	}
	switch {
	case g.Lock.Holder != "":
		c.heldGroup(g, a)
	case g.Lock.Parked:
		if g.Pause || g.Ready {
			if a.Other = restsAllTheSame; g.Ready {
				a.Other = readyAllTheSame
			}
			c.report(HeldUpAlone, a, false, true)
		}
	case g.Lock.BackingOff != g.Pause:
		c.report(Rests, a, g.Pause, g.Lock.BackingOff)
	case !g.Pause && !g.Ready:
		c.report(FreeIsReady, a, "ready", g.Text)
	}
}

func (c *Checker) heldGroup(g Group, a About) {
	held := c.held[g.Name]
	if !c.readers[g.Lock.Holder] {
		c.report(LockHeld, a, "a reader", g.Lock.Holder)
	} else if held == 0 {
		c.report(LockUsed, a, "1 or more", 0)
	}
	if g.Ready {
		c.report(HeldNotReady, a, "not ready", "ready")
	}
	if s := g.Lock.Shared; len(s) > 0 && (s[0] != g.Lock.Holder || len(s) != held) {
		a.Number = int64(held)
		c.report(LockShared, a, s, fmt.Sprintf("%s, %d messages", g.Lock.Holder, held))
	}
}

// heldUpMark is how a difference shows the expected lock of a parked group.
const heldUpMark = "!"

// heldUp checks that a group is parked if and only if existing dead letters park it.
func (c *Checker) heldUp(g Group, dead map[int64]bool) {
	a := About{Group: g.Name, Other: fmt.Sprint(g.HeldUpBy)}
	if g.HeldUp && g.Lock.Holder == "" && !g.Lock.Parked { // messages received together with the dead letter are settled before the group parks
		c.report(HeldUpLocked, a, heldUpMark, g.Text)
	}
	for _, n := range g.HeldUpBy {
		if !dead[n] {
			a.Number = n
			c.report(HeldUpByDead, a, n, "none")
		}
	}
	if g.Lock.Parked && len(g.HeldUpBy) == 0 {
		c.report(HeldUpBySome, a, "one or more", "none")
	}
}
