package main

import (
	"fmt"
	"slices"
	"strings"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/clienttest"
	"parley/test/swarm/internal/program"
)

// With the feature cycles, tiny queues form a ring, and each program starts several on the next queue. They fill up, and may wait for each other.
const ringPrefix = "swarm-ring-"

func (p *plan) addRing() {
	if !p.has["cycles"] {
		return
	}
	d := newDice(p.seed, "cycles")
	ring := make([]*entity, d.between(2, 3))
	for i := range ring {
		ring[i] = p.addNamed(fmt.Sprint(ringPrefix, i), messageQueue)
	}
	begin := d.IntN(activeMillis * 3 / 4)
	for i, q := range ring {
		c := &client{style: session, queue: q, name: p.drawName(d, oddInID), tenant: "a", at: begin + d.IntN(20)}
		for range 3 {
			c.messages = append(c.messages, message{Program: p.drawFanOut(d, ring, i, 0)})
		}
		p.clients = append(p.clients, c)
	}
	allWait := d.chance(60)
	for _, q := range ring {
		limit := q.largest + headroom/4
		q.settings["max_size"], q.settings["max_message_size"], q.plugin["max_queue_readers"] = limit, limit, pick(d, 1, 4)
		if q.settings["on_full_target"] = "dead_letter"; allWait || d.chance(40) {
			q.settings["on_full_target"] = "wait"
		}
	}
}

// drawFanOut returns a program for a queue of the ring.
func (p *plan) drawFanOut(d dice, ring []*entity, place, depth int) *program.Program {
	q, next := ring[place], (place+1)%len(ring)
	drawn := p.drawProgram(d, q, origin{depth: maxDepth})
	for n := d.between(3, 4); depth < maxDepth && n > 0; n-- {
		drawn.Action.Starts = append(drawn.Action.Starts, program.Start{Queue: ring[next].name, Program: p.drawFanOut(d, ring, next, depth+1), Repeatable: true})
	}
	drawn.Action.Millis = pick(d, 0, 5, 20)
	q.largest = max(q.largest, len(program.Encode(drawn)))
	return drawn
}

// alwaysWaits reports whether the sends of q wait for room during the whole run.
func (p *plan) alwaysWaits(q *entity) bool {
	return !slices.ContainsFunc(p.valuesOf(q, "on_full_target"), func(value any) bool { return value != "wait" })
}

// breakCycle follows the advice of the incident that names a cycle, if one of these queues has it.
func (w *world) breakCycle(heldBack []*entity) {
	for _, q := range heldBack {
		shown, err := admin.New(clienttest.Of(w.broker)).Queue(w.ctx, q.name)
		if err == nil && slices.ContainsFunc(shown.Incidents, func(i api.Incident) bool { return strings.HasPrefix(i.Title, "Queues wait for each other") }) {
			w.raiseQuota(q, "a cycle")
			return
		}
	}
}

// makeRoomFor is for a transfer dead letter whose resubmit was rejected. In a ring, they can fill each other's queues for good.
func (w *world) makeRoomFor(m *broker.Message) {
	if !strings.HasPrefix(m.Dead.Target, ringPrefix) {
		return
	}
	if info, err := w.broker.Queue(w.ctx, m.Dead.Target); err == nil && (info.Counts.TransferDeadLetter > 0 || len(info.Holds) > 0) {
		w.raiseQuota(w.entity(m.Dead.Target), "a resubmit")
	}
}

func (w *world) raiseQuota(q *entity, cause string) {
	w.reconfigure(operation{queue: q, key: "max_size", value: roomyQuota})
	if remark := " (max_size raised for " + cause + ")"; !strings.Contains(w.remark, remark) {
		w.remark += remark
	}
}
