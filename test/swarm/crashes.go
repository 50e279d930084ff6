package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// With the feature crashes, one worker process serves two queues of its own. It dies whenever it gets the message culprit, which to the
// broker means that none of its locks is settled.
var crashQueues = []string{"crashing", "crashing-neighbour"}

const (
	culprit         = "culprit"
	crashLock       = time.Second
	crashDeliveries = 3
)

func (p *plan) crashQueueConfig(name string) map[string]any {
	d := newDice(p.seed, "crashes "+name)
	config := map[string]any{"name": name, "lock_duration": crashLock.String(), "max_delivery_count": crashDeliveries}
	if d.chance(30) {
		config["fairness"] = map[string]any{"key": "tenant"}
	}
	return config
}

// heldMessage is a delivery to the crashing worker.
type heldMessage struct {
	model.Delivery
	queue string
}

func (h heldMessage) isCulprit() bool { return h.Unit.Messages[0].MessageID == culprit }

func (h heldMessage) isLastAttempt() bool {
	return h.Unit.Messages[0].DeliveryCount == crashDeliveries-1
}

// checkCrashes runs the worker until its queues are empty. No two messages may have their last attempts together.
func (w *world) checkCrashes() (problems []string) {
	if !w.has["crashes"] {
		return nil
	}
	w.sendCrashWork()
	unlucky := map[string]bool{} // a slow machine has cost them their last attempt
	for process, deadline := 0, time.Now().Add(w.patience); w.hasCrashWork() && w.sleep(20*time.Millisecond); {
		if time.Now().After(deadline) {
			return []string{"rule 4: the queues of the crashing worker do not drain"}
		}
		held := w.receiveAs("worker" + strconv.Itoa(process))
		last := slices.DeleteFunc(slices.Clone(held), func(h heldMessage) bool { return !h.isLastAttempt() })
		if len(last) > 1 && last[1].LockedUntil.Sub(last[0].LockedUntil) < crashLock/2 {
			return []string{fmt.Sprintf("rule 6: a worker got %d suspects of a crash at once", len(last))}
		}
		dies := slices.ContainsFunc(held, heldMessage.isCulprit)
		if dies {
			process++
		}
		for _, h := range held {
			if completed := !dies && w.complete(h); !completed && h.isLastAttempt() {
				unlucky[h.Unit.Messages[0].MessageID] = true
			}
		}
	}
	var dead []string
	for _, queue := range crashQueues {
		letters, err := w.broker.Peek(w.ctx, queue+"/$DeadLetterQueue", 0, 100)
		w.must(err)
		for _, m := range letters {
			if m.MessageID == culprit || !unlucky[m.MessageID] {
				dead = append(dead, m.MessageID)
			}
		}
		_, err = w.broker.Purge(w.ctx, queue+"/$DeadLetterQueue")
		w.must(err)
	}
	if !slices.Equal(dead, []string{culprit}) {
		return []string{fmt.Sprintf("rule 6: the dead letters of the crashing worker are %q", dead)}
	}
	return nil
}

func (w *world) sendCrashWork() {
	d := newDice(w.seed, "crashes")
	count := d.between(4, 10)
	culpritAt := d.IntN(count)
	for i := range count {
		m := broker.Outgoing{MessageID: strconv.Itoa(i), Properties: map[string]string{"tenant": strconv.Itoa(i % 2)}}
		if i == culpritAt {
			m.MessageID = culprit
		}
		if d.chance(50) {
			m.SessionID = m.MessageID
		}
		_, err := w.broker.Send(w.ctx, crashQueues[d.IntN(len(crashQueues))], m)
		w.must(err)
	}
}

func (w *world) hasCrashWork() bool {
	return slices.ContainsFunc(crashQueues, func(queue string) bool {
		left, err := w.broker.Peek(w.ctx, queue, 0, 1)
		return err != nil || len(left) > 0
	})
}

func (w *world) receiveAs(process string) (held []heldMessage) {
	for _, queue := range crashQueues {
		got, _ := w.broker.Receive(w.ctx, queue, model.ReceiveOptions{Process: process, Max: 20}) // the next round tries again
		for _, delivery := range got {
			held = append(held, heldMessage{delivery, queue})
		}
	}
	return held
}

func (w *world) complete(h heldMessage) bool {
	result, err := w.broker.Settle(w.ctx, h.queue, h.Token, model.Settlement{Verdict: model.VerdictCommit})
	return err == nil && result.Consequence == model.Committed
}
