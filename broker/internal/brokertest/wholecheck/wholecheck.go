// Package wholecheck checks a whole Snapshot against the rules of package invariant, including those that audit cannot check row by row.
package wholecheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/broker"
	"parley/broker/internal/invariant"
	"parley/internal/model"
)

// Check verifies a whole Snapshot against all rules and returns the violations.
func Check(s model.Snapshot) []invariant.Difference {
	readers := make(map[string]bool, len(s.Readers))
	for name := range s.Readers {
		readers[name] = true
	}
	w := &wholeCheck{Checker: invariant.NewChecker(s.Queue, readers), s: s, backlog: map[string]int{}, dead: map[int64]bool{}}
	for _, m := range byMessage(s.Messages) {
		w.Row(m)
	}
	w.rows()
	w.records()
	w.attempts()
	groups := w.groups()
	for _, g := range groups {
		w.oneState(g)
	}
	return w.End(invariant.Rest{Groups: slices.Values(groups), Pauses: slices.Sorted(maps.Keys(s.Retry)), DeadLetters: w.dead, Counts: s.Counts, Expiring: s.Expiring})
}

// byMessage sorts rows so that those of one message are adjacent.
func byMessage(rows []model.StoredMessage) []*model.StoredMessage {
	out := make([]*model.StoredMessage, len(rows))
	for i := range rows {
		out[i] = &rows[i]
	}
	slices.SortStableFunc(out, func(a, b *model.StoredMessage) int {
		if d := a.Place == model.PlaceDead; d != (b.Place == model.PlaceDead) { // dead letters have their own refs
			if d {
				return 1
			}
			return -1
		}
		return cmp.Compare(a.Ref, b.Ref)
	})
	return out
}

// wholeCheck checks the rules that need the entire Snapshot.
type wholeCheck struct {
	*invariant.Checker
	s       model.Snapshot
	backlog map[string]int // lock name → rows in its backlog
	dead    map[int64]bool // numbers of dead letters
}

// groups gathers what the Snapshot holds about each group.
func (w *wholeCheck) groups() []invariant.Group {
	names := map[string]int{} // lock name → occurrences in the ready list
	for _, g := range w.s.Ready {
		if names[g]++; names[g] == 2 {
			w.Report(invariant.ReadyOnce, invariant.About{Group: g}, "once", "twice")
		}
	}
	ready := maps.Clone(names)
	for _, others := range []map[string]int{keys(w.s.Locks), keys(w.s.Parked), w.backlog} {
		maps.Copy(names, others)
	}
	var out []invariant.Group
	for _, name := range slices.Sorted(maps.Keys(names)) {
		g := invariant.Group{Name: name, Backlog: w.backlog[name], Ready: ready[name] > 0}
		g.Lock, g.Locked = w.s.Locks[name]
		g.Text = fmt.Sprintf("%+v", g.Lock)
		if g.Lock.Holder == "" || g.Lock.More { // a Snapshot does not include a lock's backlog count
			g.Waiting = g.Backlog
		}
		_, g.Pause = w.s.Retry[name]
		g.HeldUpBy, g.HeldUp = w.s.Parked[name]
		out = append(out, g)
	}
	return out
}

// oneState: a group is in one state, and has a lock only while it needs one.
func (w *wholeCheck) oneState(g invariant.Group) {
	if !g.Locked {
		return
	}
	a, l := invariant.About{Group: g.Name}, g.Lock
	switch {
	case l.Holder != "" && (l.BackingOff || l.Parked):
		a.Other = "held and parked"
	case l.BackingOff && l.Parked:
		a.Other = "parked and held up"
	case l.Holder != "" && g.Pause:
		a.Other = invariant.RestsAllTheSame
	case l.BackingOff && g.Ready:
		a.Other = invariant.ReadyAllTheSame
	}
	if a.Other != "" {
		w.Report(invariant.OneState, a, "one state", a.Other)
	}
	if l.Holder == "" && !l.Parked && g.Backlog == 0 {
		w.Report(invariant.LockNeeded, a, "something that waits", "nothing")
	}
}

func keys[V any](m map[string]V) map[string]int {
	out := make(map[string]int, len(m))
	for k := range m {
		out[k] = 0
	}
	return out
}

// rows checks the rules that depend on the order of rows, or on several rows.
func (w *wholeCheck) rows() {
	numbers, last := map[int64]*model.StoredMessage{}, map[string]int64{}
	for i := range w.s.Messages {
		m := &w.s.Messages[i]
		w.awake(m)
		switch m.Place {
		case model.PlaceRetained, model.PlaceTransit, model.PlaceTransDead:
			continue
		case model.PlaceBacklog:
			w.inBacklog(m, last)
		case model.PlaceRetry:
			w.inBacklog(m, last)
			if _, kept := w.s.Retry[invariant.UnitOf(m)]; !kept {
				w.Report(invariant.PauseKept, invariant.AboutRow(m), "a pause", "none")
			}
		case model.PlaceHeld:
			w.inUnit(m)
		case model.PlaceDead:
			w.dead[m.SequenceNumber] = true
		}
		if o := numbers[m.SequenceNumber]; o != nil && !invariant.SameMessage(o, m) {
			a := invariant.AboutRow(m)
			a.Other = invariant.RowName(o)
			w.Report(invariant.OneNumber, a, "another number", m.SequenceNumber)
		}
		numbers[m.SequenceNumber] = m
	}
}

func (w *wholeCheck) inBacklog(m *model.StoredMessage, last map[string]int64) {
	if m.LockName == "" {
		if m.Place == model.PlaceBacklog {
			w.Report(invariant.Grouped, invariant.AboutRow(m), "a group", "none")
		}
		return
	}
	w.backlog[m.LockName]++
	if g, open := w.s.Conversations[m.Conversation]; open && g != m.LockName {
		w.Report(invariant.OwnGroup, invariant.AboutRow(m), g, m.LockName)
	}
	list := fmt.Sprintf("%s/%s/%c", m.LockName, m.Conversation, rank(m.Kind))
	number := cmp.Or(m.OldNumber, m.SequenceNumber) // a resubmitted message may be back at its old position
	if number < last[list] {
		w.Report(invariant.InOrder, invariant.AboutRow(m), number, last[list])
	}
	last[list] = number
}

// rank returns the kind whose backlog list holds messages of kind k: an EndDialog is in sequence with application messages (G6).
func rank(k broker.Kind) broker.Kind {
	if k == broker.KindEndDialog {
		return broker.KindApp
	}
	return k
}

func (w *wholeCheck) inUnit(m *model.StoredMessage) {
	r, registered := w.s.Readers[m.Holder]
	if !registered {
		return // reported as a separate difference
	}
	if l := w.s.Locks[m.LockName]; m.LockName != "" && l.Holder != m.Holder && !slices.Contains(l.Shared, m.Holder) {
		w.Report(invariant.HolderHasLock, invariant.AboutRow(m), m.Holder, l.Holder)
	}
	if unit := invariant.UnitOf(m); !slices.ContainsFunc(r.Units, func(u model.UnitSnapshot) bool { return u.Name == unit }) {
		w.Report(invariant.Recorded, invariant.AboutRow(m), unit, "none")
	}
}

// records checks that a reader's record lists only units that it holds.
func (w *wholeCheck) records() {
	type holding struct{ unit, holder string }
	held := map[holding]bool{}
	for i := range w.s.Messages {
		if m := &w.s.Messages[i]; m.Place == model.PlaceHeld {
			held[holding{invariant.UnitOf(m), m.Holder}] = true
		}
	}
	for name, r := range w.s.Readers {
		for _, u := range r.Units {
			if !held[holding{u.Name, name}] {
				w.Report(invariant.RecordHeld, invariant.About{Reader: name}, "what it holds", u.Name)
			}
		}
	}
}

// attempts checks that no attempt record outlives its message.
func (w *wholeCheck) attempts() {
	failed := 0
	for i := range w.s.Messages {
		if m := &w.s.Messages[i]; m.Place != model.PlaceDead && m.DeliveryCount+m.PoisonCount+m.Uncertain > 0 {
			failed++
		}
	}
	if w.s.Attempts > failed {
		w.Report(invariant.Attempts, invariant.About{}, failed, w.s.Attempts)
	}
}

// awake: readers are not left asleep while something can be delivered.
func (w *wholeCheck) awake(m *model.StoredMessage) {
	if !w.s.Asleep || w.s.Throttled || !w.s.Status.CanReceive() || m.Ended {
		return
	}
	l, locked := w.s.Locks[m.LockName]
	switch {
	case m.Place == model.PlaceBack,
		m.Place == model.PlaceUnread && !locked,
		m.Place == model.PlaceBacklog && l.Holder == "" && !l.BackingOff && !l.Parked:
		w.Report(invariant.Awake, invariant.AboutRow(m), "awake", "asleep")
	}
}
