package main

import (
	"fmt"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// With the feature reminders, delayed messages fill most of a queue. One worker waits there with a send that fits only once they are gone, and
// another one sends small messages, which must get in meanwhile.
const (
	reminders   = "reminders"
	largeSender = "reminders-large"
	smallSender = "reminders-small"

	reminderBytes = 16 << 10 // four of them take 80 % of the queue
)

func (p *plan) addReminders(sections map[string][]any) {
	for _, name := range []string{reminders, largeSender, smallSender} {
		queue := (&entity{name: name, kind: messageQueue}).config()
		queue["on_full_target"] = "wait"
		if name == reminders {
			queue["max_size"], queue["max_message_size"] = 5*reminderBytes, 2*reminderBytes
		}
		p.addDefinitions(sections, "queues", queue)
	}
}

// startReminders starts the client, and workers that run as long as those of the route. A fault may lose any of the client's sends.
func (w *world) startReminders(actors *sync.WaitGroup) {
	if !w.has["reminders"] {
		return
	}
	d := newDice(w.seed, reminders)
	for queue, size := range map[string]int{reminders: 0, largeSender: d.between(reminderBytes+1, 2*reminderBytes), smallSender: d.between(1, 1000)} {
		w.spawn(&w.background, func() {
			w.workOnRoute(queue, func(*broker.Message, string, time.Duration) []model.Effect {
				if queue == reminders {
					return nil
				}
				return []model.Effect{{Kind: model.EffectSendTo, Queue: reminders, Message: broker.Outgoing{Body: make([]byte, size)}}}
			})
		})
	}
	w.spawn(actors, func() {
		for range 4 {
			_, _ = w.broker.Send(w.ctx, reminders, broker.Outgoing{Body: make([]byte, reminderBytes), Delay: 24 * time.Hour})
		}
		_, _ = w.broker.Send(w.ctx, largeSender, broker.Outgoing{})
		for i := 0; i < ordersPerSource && w.sleep(millis(d.IntN(activeMillis/ordersPerSource))); i++ {
			_, _ = w.broker.Send(w.ctx, smallSender, broker.Outgoing{})
		}
	})
}

// checkReminders must come before checkRoute, which ends the workers.
func (w *world) checkReminders() []string {
	if !w.has["reminders"] {
		return nil
	}
	unfinished := func(queues ...string) []string {
		return w.eventually(func() (problems []string, err error) {
			for _, queue := range queues {
				info, err := w.broker.Queue(w.ctx, queue)
				if err != nil || info.Counts != (broker.Counts{}) {
					problems = append(problems, fmt.Sprintf("rule 4: %q counts %+v, and has the holds %v (%v)", queue, info.Counts, info.Holds, err))
				}
			}
			return problems, nil
		})
	}
	w.insist("send beside the reminders", func() error {
		_, err := w.broker.Send(w.ctx, smallSender, broker.Outgoing{})
		return err
	})
	problems := unfinished(smallSender)
	w.mustPurge(reminders)
	return append(problems, unfinished(largeSender, smallSender, reminders)...)
}
