package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// measured returns a queue's metrics.
func (e *env) measured(queue string) model.QueueMeasures {
	e.t.Helper()
	m, err := e.h.Broker.Measure(e.ctx)
	e.equal("measure", err, nil)
	for _, q := range m.Queues {
		if q.Name == queue {
			return q
		}
	}
	e.t.Fatalf("queue %s is not measured", queue)
	return model.QueueMeasures{}
}

// measureRules test the metrics that Measure reports.
var measureRules = []test{
	{"a queue is measured as it is: what arrived, what waits for its time and what is late (BT-20)", func(e *env) { // also ACT-3: arrivals are not queue depth
		is := func(what string, arrived, armed, late, ready int64) {
			e.t.Helper()
			q := e.measured(plainQueue)
			e.equal(what, []int64{q.Arrived, q.Armed, q.Late, q.Counts.Ready}, []int64{arrived, armed, late, ready})
		}
		is("nothing", 0, 0, 0, 0)
		e.send(plainQueue, "a", "b")
		_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: "c", Delay: time.Minute})
		e.equal("send", err, nil)
		is("one scheduled", 3, 1, 0, 2)
		e.h.Advance(time.Minute + model.LateAfter - time.Millisecond)
		is("nobody has seen to it yet", 3, 1, 0, 2)
		e.h.Advance(time.Millisecond)
		is("late, and a look changes nothing", 3, 1, 1, 2)
		is("looked at again", 3, 1, 1, 2)
		e.keep()
		is("housekeeping came, and gave it the number of a new arrival", 4, 0, 0, 3)
	}},
	{"a queue says when its oldest dead letter died, and counts 100 reasons that handlers invent, then others together (BT-20)", func(e *env) {
		e.equal("no dead letter", e.measured(plainQueue).OldestDead.IsZero(), true)
		const invented = model.MaxMeasuredReasons + 5
		w := e.open(plainQueue, 1)
		for i := range invented {
			id := fmt.Sprint("m", i)
			e.send(plainQueue, id)
			w.commit(w.one(id), bury(0, fmt.Sprint("reason ", i)))
			if i == 0 {
				e.h.Advance(time.Second)
			}
		}
		q := e.measured(plainQueue)
		e.equal("died", q.At.Sub(q.OldestDead), time.Second)
		var now, ever, other int64
		for _, r := range q.DeadReasons {
			now, ever = now+r.Now, ever+r.Ever
			if r.Reason == "other" {
				other += r.Ever
			}
		}
		e.equal("dead letters now, ever, and ever of other reasons", []int64{now, ever, other}, []int64{invented, invented, 5})
		_, err := e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(plainQueue))
		e.equal("purge", err, nil)
		q = e.measured(plainQueue)
		e.equal("the oldest after a purge", q.OldestDead.IsZero(), true)
	}},
}
