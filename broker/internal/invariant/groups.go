package invariant

import (
	"fmt"
)

// Test failure texts for inconsistent group state.
const (
	ReadyAllTheSame = "free: false, but ready: true"
	RestsAllTheSame = "parked: false, but in retry: true"
)

// group checks that a locked group's holder has one of its messages, and that a free group with a backlog is deliverable.
func (c *Checker) group(g Group) {
	a := About{Group: g.Name, Reader: g.Lock.Holder}
	if !g.Locked {
		if g.Ready {
			c.Report(ReadyLocked, a, "a lock", "none")
		}
		if g.Backlog > 0 {
			a.Number = int64(g.Backlog)
			c.Report(BacklogLocked, a, "a lock", "none")
		}
		return
	}
	if g.Waiting != g.Backlog {
		c.Report(BacklogCounted, a, g.Backlog, g.Waiting)
	}
	switch {
	case g.Lock.Holder != "":
		c.heldGroup(g, a)
	case g.Lock.Parked:
		if g.Pause || g.Ready {
			a.Other = RestsAllTheSame
			if g.Ready {
				a.Other = ReadyAllTheSame
			}
			c.Report(HeldUpAlone, a, false, true)
		}
	case g.Lock.BackingOff != g.Pause:
		c.Report(Rests, a, g.Pause, g.Lock.BackingOff)
	case !g.Pause && !g.Ready:
		c.Report(FreeIsReady, a, "ready", g.Text)
	}
}

func (c *Checker) heldGroup(g Group, a About) {
	held := c.held[g.Name]
	if !c.readers[g.Lock.Holder] {
		c.Report(LockHeld, a, "a reader", g.Lock.Holder)
	} else if held == 0 {
		c.Report(LockUsed, a, "1 or more", 0)
	}
	if g.Ready {
		c.Report(HeldNotReady, a, "not ready", "ready")
	}
	if s := g.Lock.Shared; len(s) > 0 && (s[0] != g.Lock.Holder || len(s) != held) {
		a.Number = int64(held)
		c.Report(LockShared, a, s, fmt.Sprintf("%s, %d messages", g.Lock.Holder, held))
	}
}

// heldUpMark is how a difference shows the expected lock of a parked group.
const heldUpMark = "!"

// heldUp checks that a group is parked if and only if existing dead letters park it.
func (c *Checker) heldUp(g Group, dead map[int64]bool) {
	a := About{Group: g.Name, Other: fmt.Sprint(g.HeldUpBy)}
	if g.HeldUp && g.Lock.Holder == "" && !g.Lock.Parked { // messages received together with the dead letter are settled before the group parks
		c.Report(HeldUpLocked, a, heldUpMark, g.Text)
	}
	for _, n := range g.HeldUpBy {
		if !dead[n] {
			a.Number = n
			c.Report(HeldUpByDead, a, n, "none")
		}
	}
	if g.Lock.Parked && len(g.HeldUpBy) == 0 {
		c.Report(HeldUpBySome, a, "one or more", "none")
	}
}
