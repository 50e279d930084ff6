package invariant

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// Check verifies a whole Snapshot against all rules and returns the violations.
func Check(s model.Snapshot) []Difference {
	readers := make(map[string]bool, len(s.Readers))
	for name := range s.Readers {
		readers[name] = true
	}
	w := &wholeCheck{Checker: NewChecker(s.Queue, readers), s: s, backlog: map[string]int{}, dead: map[int64]bool{}}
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
	return w.End(Rest{Groups: slices.Values(groups), Pauses: slices.Sorted(maps.Keys(s.Retry)), DeadLetters: w.dead, Counts: s.Counts, Expiring: s.Expiring})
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
	*Checker
	s       model.Snapshot
	backlog map[string]int // lock name → rows in its backlog
	dead    map[int64]bool // numbers of dead letters
}

// groups gathers what the Snapshot holds about each group.
func (w *wholeCheck) groups() []Group {
	names := map[string]int{} // lock name → occurrences in the ready list
	for _, g := range w.s.Ready {
		if names[g]++; names[g] == 2 {
			w.report(ReadyOnce, About{Group: g}, "once", "twice")
		}
	}
	ready := maps.Clone(names)
	for _, others := range []map[string]int{keys(w.s.Locks), keys(w.s.Parked), w.backlog} {
		maps.Copy(names, others)
	}
	var out []Group
	for _, name := range slices.Sorted(maps.Keys(names)) {
		g := Group{Name: name, Backlog: w.backlog[name], Ready: ready[name] > 0}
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
func (w *wholeCheck) oneState(g Group) {
	if !g.Locked {
		return
	}
	a, l := About{Group: g.Name}, g.Lock
	switch {
	case l.Holder != "" && (l.BackingOff || l.Parked):
		a.Other = "held and parked"
	case l.BackingOff && l.Parked:
		a.Other = "parked and held up"
	case l.Holder != "" && g.Pause:
		a.Other = restsAllTheSame
	case l.BackingOff && g.Ready:
		a.Other = readyAllTheSame
	}
	if a.Other != "" {
		w.report(OneState, a, "one state", a.Other)
	}
	if l.Holder == "" && !l.Parked && g.Backlog == 0 {
		w.report(LockNeeded, a, "something that waits", "nothing")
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
			if _, kept := w.s.Retry[unitOf(m)]; !kept {
				w.report(PauseKept, aboutRow(m), "a pause", "none")
			}
		case model.PlaceHeld:
			w.inUnit(m)
		case model.PlaceDead:
			w.dead[m.SequenceNumber] = true
		}
		if o := numbers[m.SequenceNumber]; o != nil && !same(o, m) {
			a := aboutRow(m)
			a.Other = RowName(o)
			w.report(OneNumber, a, "another number", m.SequenceNumber)
		}
		numbers[m.SequenceNumber] = m
	}
}

func (w *wholeCheck) inBacklog(m *model.StoredMessage, last map[string]int64) {
	if m.LockName == "" {
		if m.Place == model.PlaceBacklog {
			w.report(Grouped, aboutRow(m), "a group", "none")
		}
		return
	}
	w.backlog[m.LockName]++
	if g, open := w.s.Conversations[m.Conversation]; open && g != m.LockName {
		w.report(OwnGroup, aboutRow(m), g, m.LockName)
	}
	list := fmt.Sprintf("%s/%s/%c", m.LockName, m.Conversation, rank(m.Kind))
	number := cmp.Or(m.OldNumber, m.SequenceNumber) // a resubmitted message may be back at its old position
	if number < last[list] {
		w.report(InOrder, aboutRow(m), number, last[list])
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
		w.report(HolderHasLock, aboutRow(m), m.Holder, l.Holder)
	}
	if unit := unitOf(m); !slices.ContainsFunc(r.Units, func(u model.UnitSnapshot) bool { return u.Name == unit }) {
		w.report(Recorded, aboutRow(m), unit, "none")
	}
}

// records checks that a reader's record lists only units that it holds.
func (w *wholeCheck) records() {
	type holding struct{ unit, holder string }
	held := map[holding]bool{}
	for i := range w.s.Messages {
		if m := &w.s.Messages[i]; m.Place == model.PlaceHeld {
			held[holding{unitOf(m), m.Holder}] = true
		}
	}
	for name, r := range w.s.Readers {
		for _, u := range r.Units {
			if !held[holding{u.Name, name}] {
				w.report(RecordHeld, About{Reader: name}, "what it holds", u.Name)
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
		w.report(Attempts, About{}, failed, w.s.Attempts)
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
		w.report(Awake, aboutRow(m), "awake", "asleep")
	}
}
