package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// With the feature resubmit-to, two operators move the dead letters of one queue to another. A move is a send and a deletion, and faults or the
// operator's own interruption come between them.
const (
	wrongQueue = "misdirected"
	rightQueue = "redirected"
	rightInlet = "redirected-inlet"
	voidQueue  = "void" // it forwards to a topic without subscriptions, so a move to it must be rejected

	misdirect verb = "misdirect"
	redirect  verb = "redirect"

	misdirectedPerOperator = 12
)

// redirection returns the queue to which the operators move dead letters, and the one that keeps them.
func (p *plan) redirection() (first, last string) {
	if !p.has["resubmit-route"] {
		return rightQueue, rightQueue
	}
	return rightInlet, pick(newDice(p.seed, "redirection"), rightQueue, rightQueue+subscriptions+"all")
}

func (p *plan) addMisdirectedQueues(sections map[string][]any) {
	first, last := p.redirection()
	p.addDefinitions(sections, "queues", map[string]any{"name": wrongQueue})
	if first == rightInlet {
		p.addDefinitions(sections, "queues", map[string]any{"name": rightInlet, "forward_to": rightQueue})
	}
	if last == rightQueue {
		p.addDefinitions(sections, "queues", map[string]any{"name": rightQueue})
	} else {
		p.addDefinitions(sections, "topics", map[string]any{"name": rightQueue, "subscriptions": []any{map[string]any{"name": "all"}}})
	}
	sections["queues"] = append(sections["queues"], map[string]any{"name": voidQueue, "forward_to": voidQueue + "-topic"})
	sections["topics"] = append(sections["topics"], map[string]any{"name": voidQueue + "-topic"})
}

func (w *world) startRedirecting(actors *sync.WaitGroup, senders model.Sender) {
	if !w.has["resubmit-to"] {
		return
	}
	for _, operator := range []string{"first operator", "second operator"} {
		w.spawn(actors, func() {
			d := newDice(w.seed, operator)
			for i := 0; i < misdirectedPerOperator && w.sleep(millis(d.between(0, activeMillis/6))); i++ {
				id := fmt.Sprint(operator, " ", i)
				_ = w.record(misdirect, func() error {
					_, err := senders.Send(w.ctx, wrongQueue, broker.Outgoing{MessageID: id, Body: w.misdirectedBody(id)})
					return err
				}, id)
				interruptAfter := pick(d, w.patience, time.Duration(d.between(200, 3000))*time.Microsecond)
				_ = w.redirectAll(interruptAfter) // the next round tries again
			}
		})
	}
}

func (p *plan) misdirectedBody(id string) []byte {
	return fmt.Appendf(nil, "%-*s", pick(newDice(p.seed, id), 0, 0, 2000, 100_000), id)
}

// redirectAll dead-letters what waits in the wrong queue, and moves each dead letter.
func (w *world) redirectAll(interruptAfter time.Duration) error {
	waiting, peekErr := w.broker.Peek(w.ctx, wrongQueue, 0, 100)
	errs := []error{peekErr}
	target, _ := w.redirection()
	for _, m := range waiting {
		_, err := w.admin().DeadLetterMessage(w.ctx, api.DeadLetterMessageRequest{Path: wrongQueue, SequenceNumber: m.SequenceNumber})
		errs = append(errs, err)
	}
	letters, listErr := w.broker.List(w.ctx, convert.DeadLetterPath(wrongQueue), 0, 100)
	for _, m := range letters {
		if m.SequenceNumber%3 == 0 { // if this slip were accepted, the message would be missing in the end
			_, _ = w.admin().Resubmit(w.ctx, api.ResubmitRequest{Path: wrongQueue, To: voidQueue, SequenceNumbers: []int64{m.SequenceNumber}})
		}
		errs = append(errs, w.record(redirect, func() error {
			ctx, cancel := context.WithTimeout(broker.WithMessageIDs(w.ctx, map[int64]string{m.SequenceNumber: m.MessageID}), interruptAfter)
			defer cancel()
			results, err := w.admin().Resubmit(ctx, api.ResubmitRequest{Path: wrongQueue, To: target, SequenceNumbers: []int64{m.SequenceNumber}})
			if err != nil {
				return err
			}
			return results[0].Err
		}, m.MessageID))
	}
	return errors.Join(append(errs, listErr)...)
}

// checkRedirected follows a run that has settled. It finishes the moves, after which the right queue has each message once.
func (w *world) checkRedirected() (problems []string) {
	if !w.has["resubmit-to"] {
		return nil
	}
	w.insist("move the last dead letters", func() error { return w.redirectAll(w.patience) })
	if left, err := w.broker.Queue(w.ctx, wrongQueue); err != nil || left.Counts != (broker.Counts{}) {
		problems = append(problems, fmt.Sprintf("rule 5: after all moves %q counts %+v (%v)", wrongQueue, left.Counts, err))
	}
	first, last := w.redirection()
	for _, queue := range []string{first, rightQueue} {
		w.insist("wait until "+queue+" has passed all on", func() error {
			info, err := w.broker.Queue(w.ctx, queue)
			if err == nil && queue != last && info.Counts != (broker.Counts{}) {
				err = fmt.Errorf("it counts %+v", info.Counts)
			}
			return err
		})
	}
	copies := map[string]int{}
	w.must(w.eachMessage(&entity{name: last}, func(m *broker.Message) {
		copies[m.MessageID]++
		if !bytes.Equal(m.Body, w.misdirectedBody(m.MessageID)) {
			problems = append(problems, fmt.Sprintf("rule 1: the moved message %q has the body %.100q", m.MessageID, m.Body))
		}
	}))
	for _, sent := range w.every(misdirect) {
		if n := copies[sent.subject]; n > 1 || n == 0 && sent.answer != rejected && !w.excused(w.lossOfMisdirected(&sent), sent.subject) {
			problems = append(problems, fmt.Sprintf("rule 1: the send of %q was %s, and its move has left %d copies", sent.subject, sent.answer, n))
		}
	}
	w.mustPurge(last)
	return problems
}

// lossOfMisdirected excuses a lost move only if one node of a Cluster goes back, which a deletion on another cannot notice.
func (w *world) lossOfMisdirected(sent *event) *excuse {
	for _, move := range w.find(redirect, sent.subject) {
		if w.has["node-rewind"] && w.overlapsLoss(&move) {
			return lostCall
		}
	}
	return w.doubtOf(sent)
}
