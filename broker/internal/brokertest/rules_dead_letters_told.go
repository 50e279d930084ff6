package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// toldDeadLetterRules test the dead_letters event.
var toldDeadLetterRules = []test{
	{"the first dead letter of a reason is told, and again after a quiet time (BT-10)", func(e *env) {
		e.apply(broker.Definitions{Notify: []broker.EventNotification{{Event: model.EventDeadLetters, Queue: plainQueue, To: homeSvc}}})
		die := func(id, reason string) {
			e.send(plainQueue, id)
			w := e.open(plainQueue, 1)
			w.want(model.DeadLettered, model.Settlement{Unit: w.one(id), Verdict: model.VerdictDeadLetter, Reason: reason})
			w.close()
		}
		die("m0", "Bad")
		die("m1", "Bad")
		die("m2", "Worse")
		e.advance(9 * time.Minute)
		die("m3", "Bad")
		e.advance(10 * time.Minute)
		die("m4", "Bad")
		var told []any
		for _, ev := range e.events(plainQueue, model.EventDeadLetters) {
			told = append(told, ev.Fields["message_id"], ev.Fields["reason"], ev.Fields["path"])
		}
		e.equal("events", told, "[m0 Bad plain/$DeadLetterQueue m2 Worse plain/$DeadLetterQueue m4 Bad plain/$DeadLetterQueue]")
		e.transmitAll(plainQueue)
		e.equal("messages to the service", len(e.drainAll(homeQueue)), 3)
	}},
	{"a handler that invents reasons is told of a hundred times, and again after a quiet time (BT-10)", func(e *env) {
		n := 0
		die := func(times, want int) {
			e.t.Helper()
			w := e.open(plainQueue, 1)
			defer w.close()
			for range times {
				n++
				id := fmt.Sprint("m", n)
				e.send(plainQueue, id)
				w.commit(w.one(id), bury(0, "reason "+id))
			}
			e.equal("events", len(e.events(plainQueue, model.EventDeadLetters)), want)
		}
		die(105, 101) // one event for each of the first 100 reasons, and one for all the rest
		e.advance(10 * time.Minute)
		die(2, 103)
	}},
}
