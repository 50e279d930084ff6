package invariant

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// Checker verifies the invariants of one queue or sub-queue. It takes the messages one by one and everything else at the end, so its
// memory grows with the active groups, not with the messages.
type Checker struct {
	path     string
	readers  map[string]bool
	last     *model.StoredMessage // the row before
	held     map[string]int       // lock name → messages of it in units
	resting  map[string]bool      // lock names and refs seen in backoff
	counts   broker.Counts
	messages int64
	expiring int64 // messages with a time to live
	found    []Difference
}

// Rest is an entity's stored state other than its messages.
type Rest struct {
	Groups      iter.Seq[Group] // every group that has a lock or a backlog, or is ready or parked
	Pauses      []string        // lock names, and refs of plain messages, that have a backoff entry
	DeadLetters map[int64]bool  // sequence numbers of dead letters; at least those that park groups
	Counts      broker.Counts   // the entity's stored counters; 0 for places whose rows were not passed to Row
	Counters    []Counter       // stored counters other than Counts, each with its actual count
	Expiring    *int64          // messages in the expiry index; nil while it is being rebuilt
	Index       *int64          // how many messages the index of a sub-queue lists; nil where there is none
}

// Group gathers everything that is stored about one group.
type Group struct {
	Name     string
	Locked   bool // it has a lock
	Lock     model.Lock
	Waiting  int     // backlog length according to its lock
	Text     string  // its lock as it is stored, to be shown
	Backlog  int     // actual backlog length
	Ready    bool    // it is in the set of deliverable groups
	Pause    bool    // it has a backoff entry
	HeldUp   bool    // it is in the set of groups parked by dead letters
	HeldUpBy []int64 // sequence numbers of those dead letters
}

// Counter pairs a stored counter with the actual count.
type Counter struct {
	Name      string
	Of        string // what it counts, in words
	Got, Want int64
}

// NewChecker begins to check the entity of a path, whose registered readers are given.
func NewChecker(path string, readers map[string]bool) *Checker {
	return &Checker{path: path, readers: readers, held: map[string]int{}, resting: map[string]bool{}}
}

// Messages returns how many of the messages seen belong to a counter.
func (c *Checker) Messages() int64 { return c.messages }

// Report records a breach of r.
func (c *Checker) Report(r Rule, a About, want, got any) {
	d := Difference{Difference: broker.Difference{Queue: c.path, Want: fmt.Sprint(want), Got: fmt.Sprint(got)}, Broken: r, About: a}
	d.Rule = d.Fill(r.Words)
	c.found = append(c.found, d)
}

// Row checks one row. A message has one row per place that it is in, and its rows must be consecutive. Row retains m until the next call.
func (c *Checker) Row(m *model.StoredMessage) {
	if !m.Ended {
		for _, k := range counters {
			if slices.Contains(k.places, m.Place) {
				*k.of(&c.counts)++
				c.messages++
			}
		}
	}
	switch m.Place {
	case model.PlaceTransit, model.PlaceTransDead, model.PlaceRetained:
		return // copies of what other places have, with numbers of their own
	case model.PlaceAstray:
		c.Report(Placed, AboutRow(m), "a place", "astray")
	case model.PlaceHeld:
		if !c.readers[m.Holder] {
			c.Report(MessageHeld, AboutRow(m), "a reader", m.Holder)
		}
		if m.LockName != "" {
			c.held[m.LockName]++
		}
	case model.PlaceRetry:
		c.resting[UnitOf(m)] = true
	}
	if c.last != nil && SameMessage(m, c.last) {
		a := AboutRow(m)
		a.Other = RowName(c.last)
		c.Report(OnePlace, a, "one place", "also "+string(m.Place))
	} else if !m.ExpiresAt.IsZero() && m.Place != model.PlaceDeferred && m.Place != model.PlaceScheduled { // these do not expire (TL-8), or not yet
		c.expiring++
	}
	c.last = m
}

// SameMessage reports whether two rows are of one message: dead letters are stored under refs of their own.
func SameMessage(m, o *model.StoredMessage) bool {
	return m.Ref == o.Ref && (m.Place == model.PlaceDead) == (o.Place == model.PlaceDead)
}

// UnitOf names the unit that a message belongs to: its group, or itself.
func UnitOf(m *model.StoredMessage) string { return cmp.Or(m.LockName, m.Ref) }

// missing holds the expected and actual texts for each kind of dangling reference.
var missing = map[Rule]struct{ want, got string }{
	Stored:    {"its keys", "none"},
	Listed:    {"message {ref}", "none"},
	CameBack:  {"message {ref}", "none"},
	ByNumber:  {"message {ref}", "none"},
	Pending:   {"message {ref}", "none, pending for {reader}"},
	Scheduled: {"a message", "none"},
	Instant:   {"an instant", "none"},
}

// Missing reports a dangling reference or, for the rule Instant, a message that nothing references. r says where.
func (c *Checker) Missing(r Rule, a About) {
	switch r {
	case Scheduled:
		c.counts.Scheduled-- // its row was derived from its schedule entry
	case Instant:
		c.counts.Scheduled++
	}
	d := Difference{About: a}
	c.Report(r, a, d.Fill(missing[r].want), d.Fill(missing[r].got))
}

// End runs the checks that need the whole entity, and returns all differences found.
func (c *Checker) End(r Rest) []Difference {
	groups := map[string]bool{}
	for g := range r.Groups {
		groups[g.Name] = g.Locked
		c.group(g)
		c.heldUp(g, r.DeadLetters)
	}
	for _, name := range r.Pauses {
		if !groups[name] && !c.resting[name] {
			c.Report(PauseUsed, About{Ref: name}, name, "nothing rests")
		}
	}
	for _, k := range counters {
		c.counter(Counter{k.name, k.what, *k.of(&r.Counts), *k.of(&c.counts)}, k.word)
	}
	for _, k := range r.Counters {
		c.counter(k, k.Name)
	}
	if r.Expiring != nil && *r.Expiring != c.expiring {
		c.Report(Expiring, About{}, c.expiring, *r.Expiring)
	}
	if r.Index != nil && *r.Index != c.messages {
		c.Report(Indexed, About{}, c.messages, *r.Index)
	}
	return c.found
}
