package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// With the feature routes, workers whose queues wait send rows of very different sizes through forwards and topics to one small queue. Its worker
// starts late, and books each row in a ledger with its commit.
const (
	routeEnd    = "route-end"
	routeLedger = "route-ledger"

	orderRows  verb = "order the rows of"
	commitRows verb = "commit the rows of"

	ordersPerSource = 8
	punctual        = 50 * time.Millisecond // a message that is enqueued within this time counts as due only then
)

var routeSources = []string{"route-source-a", "route-source-b", "route-source-c"}

// route is drawn from the seed alone.
type route struct {
	queues, topics []map[string]any
	first, last    string
	paths          []string // of all that must be empty in the end
	maxSize        int
}

// routeRow begins the body of a row, and is the body of its booking.
type routeRow struct {
	Order, Attempt string
	Place          int
	StagedAt       time.Time
	Delay          time.Duration
	IsDirect       bool // it is sent to the last queue

	ReceivedAt time.Time
	NotDueAt   time.Time // the last queue counts its wait from a later time; zero: unknown
}

func (p *plan) drawRoute() *route {
	d := newDice(p.seed, "route")
	r := &route{first: routeEnd, last: routeEnd, maxSize: pick(d, 8, 32, 128) << 10}
	consumed := func(name string) map[string]any {
		return (&entity{name: name, kind: messageQueue}).config()
	}
	end := consumed(routeEnd)
	end["max_size"] = r.maxSize
	if d.chance(35) {
		r.topics = append(r.topics, map[string]any{"name": routeEnd, "max_message_size": r.maxSize, "subscriptions": []any{end}})
		r.last = routeEnd + subscriptions + routeEnd
	} else {
		end["max_message_size"] = r.maxSize
		r.queues = append(r.queues, end)
	}
	r.paths = slices.Concat(routeSources, []string{routeEnd, r.last})
	for i := range d.between(1, 3) {
		name := fmt.Sprint("route-relay-", i)
		if d.chance(50) {
			r.queues = append(r.queues, map[string]any{"name": name, "forward_to": r.first})
		} else {
			r.topics = append(r.topics, map[string]any{"name": name, "subscriptions": []any{map[string]any{"name": "on", "forward_to": r.first}}})
			r.paths = append(r.paths, name+subscriptions+"on")
		}
		r.first, r.paths = name, append(r.paths, name)
	}
	for _, name := range routeSources {
		source := consumed(name)
		source["on_full_target"] = "wait"
		r.queues = append(r.queues, source)
	}
	r.queues = append(r.queues, map[string]any{"name": routeLedger})
	return r
}

func (p *plan) addRoute(sections map[string][]any) {
	r := p.drawRoute()
	p.addDefinitions(sections, "queues", r.queues...)
	p.addDefinitions(sections, "topics", r.topics...)
}

// addDefinitions is for queues and topics that are no entities of the plan.
func (p *plan) addDefinitions(sections map[string][]any, section string, definitions ...map[string]any) {
	for _, definition := range definitions {
		if p.has["durable-failover"] {
			definition["durable"] = 1
		}
		sections[section] = append(sections[section], definition)
	}
}

// rowsOf returns the sends of an attempt at an order. All attempts have the same sizes, delays and targets.
func (w *world) rowsOf(r *route, source, order, attempt string) (sends []model.Effect) {
	d, now := newDice(w.seed, order), time.Now()
	for place := range d.between(1, 6) {
		row, target := routeRow{Order: order, Attempt: attempt, Place: place, StagedAt: now}, r.first
		if d.chance(25) {
			row.Delay, row.IsDirect = millis(d.between(200, 1500)), r.last == routeEnd && d.chance(70)
		}
		if row.IsDirect {
			target = r.last
		}
		text := string(program.Encode(row))
		body := fmt.Appendf(nil, "%-*s", pick(d, 0, 0, r.maxSize/8, r.maxSize/2, r.maxSize), text)
		sends = append(sends, model.Effect{Kind: model.EffectSendTo, Queue: target, Message: broker.Outgoing{SessionID: source, Delay: row.Delay, Body: body}})
	}
	return sends
}

// startRoute starts the clients and workers. The workers run until isRouteChecked is set.
func (w *world) startRoute(actors *sync.WaitGroup, senders model.Sender) {
	if !w.has["routes"] {
		return
	}
	r := w.drawRoute()
	for _, source := range routeSources {
		w.spawn(actors, func() {
			d := newDice(w.seed, source)
			for i := 0; i < ordersPerSource && w.sleep(millis(d.IntN(activeMillis/ordersPerSource))); i++ {
				order := fmt.Sprint(source, " ", i)
				_ = w.record(orderRows, func() error { // the history has the answer
					_, err := senders.Send(w.ctx, source, broker.Outgoing{SessionID: source, Body: []byte(order)})
					return err
				}, order)
			}
		})
		w.spawn(&w.background, func() {
			w.workOnRoute(source, func(m *broker.Message, attempt string, _ time.Duration) []model.Effect {
				return w.rowsOf(r, source, string(m.Body), attempt)
			})
		})
	}
	w.spawn(&w.background, func() {
		w.sleep(millis(newDice(w.seed, routeEnd).between(500, activeMillis)))
		w.workOnRoute(r.last, w.bookRow)
	})
}

func (w *world) bookRow(m *broker.Message, _ string, receiveTook time.Duration) []model.Effect {
	var row routeRow
	w.must(json.Unmarshal(m.Body, &row))
	row.ReceivedAt = time.Now()
	if row.IsDirect && m.DeliveryCount == 0 {
		row.NotDueAt = m.WaitingSince.Add(-receiveTook - punctual - roundingMicros*time.Microsecond)
	}
	return []model.Effect{{Kind: model.EffectSendTo, Queue: routeLedger, Message: broker.Outgoing{Body: program.Encode(row)}}}
}

// workOnRoute commits one message at a time, with the effects that handle returns.
func (w *world) workOnRoute(queue string, handle func(m *broker.Message, attempt string, receiveTook time.Duration) []model.Effect) {
	for !w.isRouteChecked.Load() && w.ctx.Err() == nil {
		begin := time.Now()
		deliveries, err := w.broker.Receive(w.ctx, queue, model.ReceiveOptions{Max: 1, Top: 1, Wait: 200 * time.Millisecond})
		if err != nil {
			w.sleep(200 * time.Millisecond)
		}
		for _, d := range deliveries {
			attempt := newAttempt()
			effects := handle(&d.Unit.Messages[0], attempt, time.Since(begin))
			result, err := w.broker.Settle(w.ctx, queue, d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit, Effects: effects})
			if slices.Contains(routeSources, queue) && cmp.Or(err, result.Err) == nil { // after a failure, the lock expires
				w.history.add(event{verb: commitRows, subject: attempt, begin: begin})
			}
		}
	}
}

// checkRoute follows a run that has settled. It waits for as long as the ledger grows.
func (w *world) checkRoute() (problems []string) {
	if !w.has["routes"] {
		return nil
	}
	defer w.isRouteChecked.Store(true)
	r := w.drawRoute()
	var booked []routeRow
	for before := -1; len(booked) > before; {
		before = len(booked)
		problems = w.eventually(func() (problems []string, err error) {
			for _, path := range r.paths {
				info, err := w.broker.Queue(w.ctx, path)
				if err != nil || info.Counts != (broker.Counts{}) {
					problems = append(problems, fmt.Sprintf("rule 4: %q counts %+v, and has the holds %v (%v)", path, info.Counts, info.Holds, err))
				}
			}
			booked = nil
			err = w.eachMessage(&entity{name: routeLedger}, func(m *broker.Message) {
				booked = append(booked, routeRow{})
				w.must(json.Unmarshal(m.Body, &booked[len(booked)-1]))
			})
			return slices.Concat(problems, w.missingRows(r, booked), w.untimelyRows(booked)), err
		})
		if len(problems) == 0 {
			break
		}
	}
	w.mustPurge(routeLedger)
	return problems
}

// missingRows checks that one attempt at each order has each of its rows booked once.
func (w *world) missingRows(r *route, booked []routeRow) (problems []string) {
	for _, sent := range w.every(orderRows) {
		var places []int
		attempts := map[string]bool{}
		for _, row := range booked {
			if row.Order == sent.subject {
				places, attempts[row.Attempt] = append(places, row.Place), true
			}
		}
		if len(places) == 0 && (sent.answer == rejected || w.excused(w.doubtOf(&sent), sent.subject)) {
			continue
		}
		slices.Sort(places)
		count := len(w.rowsOf(r, "", sent.subject, ""))
		if len(places) != count || len(slices.Compact(slices.Clone(places))) != count || len(attempts) != 1 {
			problems = append(problems, fmt.Sprintf("rule 1: %q has %d rows, and %d attempts have booked %v", sent.subject, count, len(attempts), places))
		}
	}
	return problems
}

// untimelyRows checks the order of each source's rows that have no delay, and when the others became due.
func (w *world) untimelyRows(booked []routeRow) (problems []string) {
	latest := map[string]routeRow{}
	for _, row := range booked {
		source := row.Order[:len(routeSources[0])]
		before, commits := latest[source], w.find(commitRows, row.Attempt)
		switch {
		case row.Delay == 0 && cmp.Or(row.StagedAt.Compare(before.StagedAt), cmp.Compare(row.Place, before.Place)) < 0:
			problems = append(problems, fmt.Sprintf("rule 1: the row %+v overtook %+v", before, row))
		case row.Delay == 0:
			latest[source] = row
		case row.ReceivedAt.Add(roundingMicros * time.Microsecond).Before(row.StagedAt.Add(row.Delay)):
			problems = append(problems, fmt.Sprintf("rule 1: the row %+v came before its delay had passed", row))
		case len(commits) > 0 && row.NotDueAt.After(commits[0].end.Add(row.Delay)):
			problems = append(problems, fmt.Sprintf("rule 1: the delay of the row %+v began after its commit of %s", row, clock(commits[0].end)))
		}
	}
	return problems
}
