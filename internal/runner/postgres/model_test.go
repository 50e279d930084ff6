package postgres

import (
	"os"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// A model of docs/internals/receipts.md: two hosts, a sweeper and two messages of one conversation. Hosts crash and lose leases any
// number of times. Time is abstract: a horizon has passed whenever the rules allow it.

type place uint8

const (
	queued place = iota
	gone
	deadLettered
)

const modelReceipts = 3

type modelRedis struct {
	place     [2]place
	resubmits [2]uint8
	holder    uint8 // host + 1
	held      uint8 // bits of messages
	group     uint8 // 1 after the conversation has moved
	ended     bool  // so a receipt's send on it is impossible
	applied   uint8 // bits of receipt numbers: ap
	effects   uint8 // bits of receipts whose effects happened, which are also the group's state
}

func (r *modelRedis) heldBy(i uint8, h *modelHost) bool { return r.holder == i+1 && r.group == h.group }

type modelKey struct {
	exists, fated bool
	resubmits     uint8
}

// modelCall is a receipt on its way to Redis.
type modelCall struct {
	receipt, earlier uint8 // bits
	expired          bool
}

type hostStep uint8

const (
	idle hostStep = iota
	received
	claimed
	handling
	committed
)

type modelHost struct {
	step                      hostStep
	unit, fresh, fated, group uint8
	resubmits                 [2]uint8
	state                     uint8 // the effects that it saw with the unit
	call                      modelCall
}

type world struct {
	redis, snapshot modelRedis
	losses          uint8 // 1: there is a snapshot that Redis may fall back to; 2: it has
	hosts           [2]modelHost
	sweep           modelCall
	keys            [4]modelKey
	sql, sqlAllowed [2]uint8
	mustDie         uint8 // bits of messages that a committed handler dead-lettered
	sealed, pending uint8 // bits of receipts
	groupOf         [modelReceipts]uint8
	edges
}

func (w world) withHostsSwapped() world {
	other := [3]uint8{0, 2, 1}
	w.hosts[0], w.hosts[1], w.redis.holder, w.snapshot.holder = w.hosts[1], w.hosts[0], other[w.redis.holder], other[w.snapshot.holder]
	return w
}

// model searches all interleavings. events are what may happen besides crashes, and without is the rule that is switched off.
type protocolModel struct {
	events, without string
	seen            map[world]bool
	open            []world
	breach          string
}

func (m *protocolModel) may(event string) bool { return strings.Contains(m.events, event) }
func (m *protocolModel) has(rule string) bool  { return m.without != rule }

func (m *protocolModel) require(holds bool, breach string) {
	if !holds && m.breach == "" {
		m.breach = breach
	}
}

func (m *protocolModel) search() {
	m.seen, m.open = map[world]bool{}, []world{{sqlAllowed: [2]uint8{1, 1}}}
	for len(m.open) > 0 && m.breach == "" {
		w := m.open[0]
		m.open = m.open[1:]
		m.checkRecovery(w)
		step := func(possible bool, change func(*world)) {
			if next := w; possible {
				change(&next)
				if !m.seen[next] && !m.seen[next.withHostsSwapped()] {
					m.seen[next], m.open = true, append(m.open, next)
				}
			}
		}
		m.hostSteps(&w, 0, step)
		m.hostSteps(&w, 1, step)
		m.sweepSteps(&w, step)
		m.outsideSteps(&w, step)
		m.edgeSteps(&w, step)
	}
}

type stepper func(possible bool, change func(*world))

func (m *protocolModel) keyOf(message int, resubmits uint8) int {
	switch m.without {
	case "key: sequence number":
		return message + 2*int(resubmits)
	case "key: message id":
		return 0
	}
	return message
}

func eachMessage(bits uint8, do func(message int)) {
	for message := range 2 {
		if bits&(1<<message) != 0 {
			do(message)
		}
	}
}

// inScope returns the pending receipts that are ordered with those of a group. The conversation is a scope of all of them.
func (m *protocolModel) inScope(w *world, group uint8) (receipts uint8) {
	for i, itsGroup := range w.groupOf {
		if itsGroup == group || m.has("conversation scope") {
			receipts |= w.pending & (1 << i)
		}
	}
	return receipts
}

func (m *protocolModel) hostSteps(w *world, i uint8, step stepper) {
	h, other := &w.hosts[i], &w.hosts[1-i]
	var ready uint8
	eachMessage(3, func(message int) {
		if w.redis.place[message] == queued {
			ready |= 1 << message
		}
	})
	for _, unit := range []uint8{ready & -ready, ready} {
		step(h.step == idle && w.redis.holder == 0 && unit != 0, func(w *world) {
			w.redis.holder, w.redis.held = i+1, unit
			w.hosts[i] = modelHost{step: received, unit: unit, group: w.redis.group, resubmits: w.redis.resubmits, state: w.redis.effects}
		})
	}
	otherIsOpen := other.step == claimed || other.step == handling
	blocked := otherIsOpen && (m.has("lock") || other.fresh&h.unit != 0) // a key that another transaction inserted blocks too
	step(h.step == received && !blocked && !w.leaseLapsed, func(w *world) { m.claim(w, &w.hosts[i]) })
	step(h.step == claimed, func(w *world) {
		h := &w.hosts[i]
		switch {
		case m.has("still the holder") && !w.redis.heldBy(i, h), m.has("no overtaking") && w.numbers(h.call.earlier)&^w.redis.applied != 0:
			*h = modelHost{}
		case h.fresh == 0:
			h.step = committed
		default:
			h.step = handling
		}
	})
	step(h.step == handling && w.sealed != 1<<modelReceipts-1, func(w *world) { m.commit(w, &w.hosts[i], 0) })
	step(h.step == handling && m.may("fate") && h.fresh&1 != 0 && h.resubmits[0] == 0, func(w *world) { m.commit(w, &w.hosts[i], 1) })
	step(h.step == committed, func(w *world) {
		if w.redis.heldBy(i, h) && w.redis.held == h.unit {
			m.turn(w, &w.hosts[i])
		}
		w.hosts[i] = modelHost{}
	})
	step(h.step != idle, func(w *world) { w.hosts[i] = modelHost{} }) // a crash, or a rollback
}

func (m *protocolModel) claim(w *world, h *modelHost) {
	eachMessage(h.unit, func(message int) {
		switch key := w.keys[m.keyOf(message, h.resubmits[message])]; {
		case !key.exists, key.fated && key.resubmits < h.resubmits[message]:
			h.fresh |= 1 << message
		case key.fated && m.has("fates"):
			h.fated |= 1 << message
		}
	})
	if !m.has("only new messages") && h.fresh != h.unit {
		h.fresh = 0
	}
	h.step, h.call.earlier = claimed, m.inScope(w, h.group)
}

func (m *protocolModel) commit(w *world, h *modelHost, fated uint8) {
	eachMessage(h.fresh, func(message int) {
		w.sql[message]++
		m.require(w.sql[message] <= w.sqlAllowed[message], "SQL twice")
		w.keys[m.keyOf(message, h.resubmits[message])] = modelKey{true, fated&(1<<message) != 0, h.resubmits[message]}
	})
	number := 0
	for ; w.sealed&(1<<number) != 0; number++ {
		m.require(w.groupOf[number] != h.group || (h.state|w.lost)&(1<<number) != 0, "commit on stale state")
	}
	if m.breach != "" {
		return
	}
	m.giveNumber(w, number)
	h.step, h.fated, h.call.receipt = committed, h.fated|fated, 1<<number
	w.sealed, w.pending, w.groupOf[number] = w.sealed|h.call.receipt, w.pending|h.call.receipt, h.group
	w.mustDie, w.sqlAllowed[0] = w.mustDie&^h.fresh|fated, w.sqlAllowed[0]+fated // a resubmit may run it again
}

func (m *protocolModel) turn(w *world, h *modelHost) {
	eachMessage(h.unit, func(message int) {
		m.require(w.sql[message] > 0 || w.lost != 0, "consumed without SQL")
		if w.redis.place[message] = gone; h.fated&(1<<message) != 0 {
			w.redis.place[message] = deadLettered
		} else {
			m.require(w.mustDie&(1<<message) == 0 || w.redis.resubmits[message] > 0, "dead letter lost")
		}
	})
	m.apply(w, h.call)
	w.redis.holder, w.redis.held = 0, 0
}

func (m *protocolModel) apply(w *world, c modelCall) {
	r := &w.redis
	switch {
	case c.receipt == 0, m.has("apply once") && r.applied&w.numbers(c.receipt) != 0, m.has("deadline") && c.expired:
	case m.has("in order") && w.numbers(c.earlier)&^r.applied != 0, !m.has("never refused whole") && r.ended:
	default:
		m.require(r.effects&c.receipt == 0, "effects twice")
		m.require(r.effects|w.lost == (c.receipt-1)|w.lost || w.lost&c.receipt != 0, "effects out of order")
		r.applied, r.effects = r.applied|w.numbers(c.receipt), r.effects|c.receipt
	}
}

func (m *protocolModel) read(w *world, number int) modelCall {
	receipt := uint8(1) << number
	return modelCall{receipt: receipt, earlier: m.inScope(w, w.groupOf[number]) & (receipt - 1)}
}

func (m *protocolModel) sweepSteps(w *world, step stepper) {
	for number := range modelReceipts {
		receipt := uint8(1) << number
		isPending, isApplied := w.pending&receipt != 0, w.redis.applied&w.numbers(receipt) != 0
		step(m.has("sweep") && !w.leaseLapsed && isPending && !isApplied && w.sweep == modelCall{}, func(w *world) { w.sweep = m.read(w, number) })
		beyondLoss := w.losses != 1 || w.snapshot.applied&receipt != 0 || !m.has("horizon")
		step(isPending && isApplied && beyondLoss, func(w *world) { w.pending &^= receipt })
		// A standby lags by less than a horizon, so it has seen the deletion.
		step(!isPending && isApplied && w.pending&(receipt-1) == 0 && w.standby.pending&receipt == 0, func(w *world) {
			w.redis.applied &^= w.numbers(receipt)
			for _, c := range []*modelCall{&w.sweep, &w.hosts[0].call, &w.hosts[1].call} {
				c.expired = c.expired || c.receipt == receipt
			}
		})
	}
	step(w.sweep != modelCall{}, func(w *world) {
		sameGroup := w.groupOf[w.sweep.receipt>>1] == w.redis.group // the bits 1, 2 and 4 are the numbers 0, 1 and 2
		if w.redis.holder == 0 || !sameGroup || !m.has("no reader") {
			m.apply(w, w.sweep)
		}
		w.sweep = modelCall{}
	})
}

// outsideSteps are what time, failures of Redis and operators do.
func (m *protocolModel) outsideSteps(w *world, step stepper) {
	r, free := &w.redis, w.redis.holder == 0
	step(!free, func(w *world) { w.redis.holder, w.redis.held = 0, 0 })
	step(m.may("loss") && w.losses == 0, func(w *world) { w.snapshot, w.losses = w.redis, 1 })
	step(w.losses == 1, func(w *world) { w.redis, w.snapshot, w.losses = w.snapshot, modelRedis{}, 2 })
	step(m.may("expiry") && free && r.place[0] == queued, func(w *world) { w.redis.place[0] = gone })
	step(m.may("dead letter") && free && r.place[0] == queued && r.resubmits[0] == 0, func(w *world) { w.redis.place[0] = deadLettered })
	step(r.place[0] == deadLettered && r.resubmits[0] == 0, func(w *world) { w.redis.place[0], w.redis.resubmits[0] = queued, 1 })
	step(m.may("move") && free && r.group == 0, func(w *world) { w.redis.group = 1 })
	step(m.may("end") && free, func(w *world) { w.redis.ended, w.redis.place = true, [2]place{gone, gone} })
	// The retention is longer than any attempt and any loss.
	retentionPassed := m.may("cleanup") && w.losses != 1 && w.hosts == [2]modelHost{}
	step(retentionPassed && (r.place[0] == gone || !m.has("cleanup")), func(w *world) { w.keys[0] = modelKey{} })
}

// checkRecovery stops all hosts. A sweep alone must then complete every commit.
func (m *protocolModel) checkRecovery(w world) {
	for number := range modelReceipts {
		if w.pending&(1<<number) != 0 && w.redis.applied&w.numbers(1<<number) == 0 && m.has("sweep") {
			m.apply(&w, m.read(&w, number))
		}
	}
	m.require(w.redis.effects|w.lost == w.sealed || w.hosts != [2]modelHost{}, "effects lost")
}

func TestTheModelKeepsTheGuarantee(t *testing.T) {
	tier.Matrix(t)
	searches := []string{"loss, expiry, cleanup", "fate, cleanup", "dead letter, cleanup, end", "move, expiry", "promotion", "recreate", "second Redis"}
	if os.Getenv("PARLEY_MODEL") == "full" { // ten million states more
		searches = append(searches, "loss, move", "loss, fate", "promotion, recreate")
	}
	for _, events := range searches {
		m := protocolModel{events: events}
		if m.search(); m.breach != "" || len(m.seen) < 1000 {
			t.Errorf("%s: %q after %d states", events, m.breach, len(m.seen))
		}
		t.Logf("%s: %d states", events, len(m.seen))
	}
}

func TestTheModelNeedsEachRule(t *testing.T) {
	for _, c := range []struct{ without, events, want string }{
		{"key: sequence number", "dead letter", "SQL twice"},
		{"key: message id", "", "consumed without SQL"},
		{"only new messages", "", "consumed without SQL"},
		{"lock", "expiry", "commit on stale state"},
		{"still the holder", "", "commit on stale state"},
		{"no overtaking", "", "commit on stale state"},
		{"no reader", "", "commit on stale state"},
		{"apply once", "loss", "effects twice"},
		{"deadline", "", "effects twice"},
		{"sweep", "expiry", "effects lost"},
		{"horizon", "loss", "effects lost"},
		{"in order", "loss", "effects out of order"},
		{"never refused whole", "end", "effects lost"},
		{"fates", "fate", "dead letter lost"},
		{"cleanup", "cleanup", "SQL twice"},
		{"conversation scope", "move", "effects out of order"},
		{"random numbers", "promotion", "effects lost"},
		{"numbers outlive the queue", "recreate", "effects twice"},
		{"one Redis", "second Redis", "two Redis servers at once"},
		{"stop without the lease", "second Redis", "two Redis servers at once"},
	} {
		m := protocolModel{events: c.events, without: c.without}
		if m.search(); m.breach != c.want {
			t.Errorf("without %q: got %q, want %q", c.without, m.breach, c.want)
		}
	}
}
