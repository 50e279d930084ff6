package main

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

const startedPrices verb = "start the pricing parents for version"

// drawPrices has parents that pass a price to their children, in the unit of their own version. Some begin before the deploy, for a job upgrade to
// find. The others begin on the new version, and their children are still in the backlog or asleep when it is withdrawn.
func (p *plan) drawPrices(d dice, q *entity) *scene {
	const early, late = 2, 4
	s := &scene{}
	for i := range early + late {
		s.clients = append(s.clients, p.drawPricingParent(d, q, i%2 == 0))
	}
	s.play = func(w *world, senders *redisbroker.Broker) {
		w.startParents(senders, s.clients[:early], "A")
		w.awaitEvent(awaitedSwitch, q.name, 2*switchTimeout)
		w.startParents(senders, s.clients[early:], "B")
	}
	return s
}

func (w *world) startParents(senders *redisbroker.Broker, parents []*client, version string) {
	begin := time.Now()
	w.runClients(senders, parents)
	for _, parent := range parents {
		w.awaitFirstCommit(parent)
	}
	w.history.add(event{verb: startedPrices, subject: version, begin: begin})
}

// drawPricingParent leaves some children without a price. Either version would have started those, so they may move.
func (p *plan) drawPricingParent(d dice, q *entity, isPortable bool) *client {
	parent := p.drawOneActionJob(d, q, nil)
	var starts, joins []program.Call
	for i := range 3 {
		child := p.drawSteps(d, q, 1)
		child.Portable, child.Calls[0].Action.Millis = isPortable, 500
		if i == 0 {
			child.Calls = []program.Call{{Kind: program.Sleep, Millis: d.between(3000, 4500)}, child.Calls[0]}
		}
		starts = append(starts, program.Call{Kind: program.Child, Child: &program.Start{Queue: q.name, Program: child}, Priced: d.chance(80)})
		joins = append(joins, program.Call{Kind: program.Join, Of: i})
	}
	workflow := parent.messages[0].Program
	parent.at, workflow.Portable, workflow.Calls = d.IntN(300), isPortable, slices.Concat(starts, joins, workflow.Calls)
	return parent
}

// checkPrice checks that a child read its input as its parent meant it.
func (w *trace) checkPrice(index int, child *childTrace) {
	for _, end := range child.ends {
		if !w.Calls[index].Priced || end.Charged == program.PriceCents {
			continue
		}
		if !w.excused(retriedJob.onlyIf(w.wasResubmitted(end.Job)), end.Program) {
			w.fail(2, "%s asked its child %s for %d cents, and that charged %d on version %q", w.ID, end.Program, program.PriceCents, end.Charged, end.Version)
		}
	}
}

func (h *history) wasResubmitted(messageID string) bool {
	return slices.ContainsFunc(h.every(resubmitted), func(e event) bool { return strings.HasPrefix(e.subject, strconv.Quote(messageID)) })
}
