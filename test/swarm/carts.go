package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/test/swarm/internal/program"
)

const (
	itemSignal = "add"

	// firstCartMillis lets the first workflow of a cart wait until the first fault begins.
	firstCartMillis = 9000
)

// drawCart reuses one id with start-and-signal. Each workflow takes up to two items. An aimed cart gets its second as the first fault begins, and its
// third just after that.
func (p *plan) drawCart(d dice, q *entity) *scene {
	c := &client{style: reusedID, queue: q, name: p.drawName(d, oddInID), tenant: "a", at: d.IntN(activeMillis / 2)}
	if d.chance(75) {
		c.at, c.aimedAt = 0, itemSignal
	}
	for i := range d.between(3, 6) {
		timeout := d.between(1, 800)
		if i == 0 && c.aimedAt != "" {
			timeout = firstCartMillis
		}
		cart := p.drawSteps(d, q, 2)
		wait := program.Call{Kind: program.Signal, Name: itemSignal, Millis: timeout, Catch: true}
		cart.Calls = []program.Call{wait, cart.Calls[0], wait, cart.Calls[1]}
		if p.has["late-items"] { // so that most items come after the last wait
			cart.Calls[2].Millis, cart.Calls[3].Action.Millis = 1, 300
		}
		q.largest = max(q.largest, len(program.Encode(cart)))
		c.messages = append(c.messages, message{Program: cart, pause: d.IntN(200)})
		c.items = append(c.items, request{verb: signalJob, name: itemSignal, value: cart.ID + "-item"})
	}
	return &scene{
		clients: []*client{c},
		play:    func(w *world, senders *redisbroker.Broker) { w.fillCart(senders, c) },
		check:   func(checker *checker) { checker.checkCart(c) },
	}
}

func (w *world) fillCart(senders *redisbroker.Broker, c *client) {
	w.sleep(millis(c.at))
	watching, stop := context.WithCancel(w.ctx)
	defer stop()
	w.spawn(&w.background, func() { w.watchCart(watching, c) })
	for i, m := range c.messages {
		isAimed := c.aimedAt != "" && len(w.faults) > 0
		switch {
		case isAimed && i == 1:
			<-w.aim.begun.Done()
		case isAimed && i == 2:
			w.awaitFaultEnd()
		default:
			w.sleep(millis(m.pause))
		}
		for range 200 { // a call on the connection to a killed server would have an unknown outcome
			if _, err := senders.Queue(w.ctx, c.queue.name); err == nil || isAny(err, passingRejections) || !w.sleep(5*time.Millisecond) {
				break
			}
		}
		if w.addItem(senders, c, i) == unknown {
			return // the library would take the next send of that id for a repeat
		}
	}
}

// watchCart records each time that the latest job of the id has completed.
func (w *world) watchCart(ctx context.Context, c *client) {
	for ctx.Err() == nil && w.sleep(150*time.Millisecond) {
		begin := time.Now()
		if j, err := w.broker.Job(ctx, c.queue.name, c.name, ""); err == nil && j.Status == broker.JobCompleted {
			w.history.add(event{verb: sawFreeID, subject: c.name, begin: begin})
		}
	}
}

// addItem records one call as a start and as a signal. The signal of a duplicate is accepted, and its start runs only if that comes too late.
func (w *world) addItem(senders *redisbroker.Broker, c *client, i int) answer {
	m, item := c.messages[i], c.items[i]
	options := broker.SendOptions{Signal: &broker.JobSignal{Name: item.name, Body: program.Encode(item.value)}}
	begin := time.Now()
	result, err := senders.SendWith(w.ctx, c.queue.name, options, c.outgoing(m))
	signal := event{verb: signalJob, subject: item.value, begin: begin, answer: answerOf(sendMessage, err)}
	if err != nil {
		signal.detail = err.Error()
	}
	start := signal
	if start.verb, start.subject = sendMessage, m.ID; err == nil && result.Receipts[0].Duplicate {
		start.answer, start.detail = unknown, errDuplicate.Error()
	}
	w.history.add(start)
	w.history.add(signal)
	return signal.answer
}

// checkCart checks that no item vanished, and that a start was no duplicate when the id was free.
func (c *checker) checkCart(cart *client) {
	var previous event
	for i, item := range cart.items {
		for _, start := range c.find(sendMessage, cart.messages[i].ID) {
			t := task{Program: cart.messages[i].Program, queue: cart.queue, since: start.begin}
			sent, _ := c.happened(signalJob, item.value)
			mayVanish := c.removal(t)
			if mayVanish == nil && c.stillWaits(cart.queue, item.value, sent) {
				mayVanish = evictedJob
			}
			c.checkSignalFate(t, item.value, sent, mayVanish)
			if len(c.find(lateSignal, item.value)) > 0 && c.hasDrainedEachTime(cart) {
				c.fail(3, "the signal %q became a dead letter, although the last wait of each job %q had found nothing", item.value, cart.name)
			}

			provesFree := func(seen event) bool {
				isInTime := seen.begin.After(previous.end) && seen.end.Before(start.begin)
				if cart.queue.database { // its end lasts, but just after a loss Redis may show an earlier job of the id
					endedBetween := func(loss event) bool { return loss.end.After(previous.begin) && loss.end.Before(seen.end) }
					return isInTime && !slices.ContainsFunc(c.every(lostWrites), endedBetween) && !c.overlapsLoss(&start)
				}
				return isInTime && !c.lostBetween(previous.begin, start.end)
			}
			mayBeDuplicate := previous.answer == rejected && previous.detail != errDuplicate.Error() || cart.queue.initial["requires_duplicate_detection"] != nil
			wasDuplicate := strings.Contains(start.detail, "duplicate") // if its job has ended, the whole call is rejected
			if wasDuplicate && !mayBeDuplicate && slices.ContainsFunc(c.find(sawFreeID, cart.name), provesFree) {
				c.fail(2, "%s was dropped as a duplicate at %s, although the last job %q had completed", t.ID, clock(start.end), cart.name)
			}
			previous = start
		}
	}
}

// hasDrainedEachTime reports whether each job of a cart had to hand its late items to the next.
func (c *checker) hasDrainedEachTime(cart *client) bool {
	q := cart.queue
	mayRejectItems := q.initial["requires_duplicate_detection"] != nil || q.drops || c.hasTinyQuota(q) || c.operates(q, "purge", "recreate", "disable")
	if mayRejectItems || len(c.every(lostWrites)) > 0 {
		return false
	}
	return !slices.ContainsFunc(cart.messages, func(m message) bool {
		lastWait, lastStep := len(m.Calls)-2, len(m.Calls)-1
		seen := c.sightings[actionKey{program: m.ID, call: lastStep}]
		return len(seen) > 0 && !seen[0].Outcomes[lastWait].Failed
	})
}

// drawSteps returns a workflow of steps that cannot fail for good, and that start nothing.
func (p *plan) drawSteps(d dice, q *entity, count int) *program.Program {
	p.programs++
	drawn := &program.Program{ID: fmt.Sprint("p", p.programs)}
	for range count {
		drawn.Calls = append(drawn.Calls, program.Call{Kind: program.Step, Action: p.drawAction(d, q, origin{depth: maxDepth})})
	}
	q.largest = max(q.largest, len(program.Encode(drawn)))
	return drawn
}
