package brokertest

import (
	"parley/broker"
	"parley/internal/model"
)

// parking has the helpers for workQueue with on_dead_letter: park.
type parking part

// on sets on_dead_letter: park on workQueue.
func (pk parking) on() {
	pk.t.Helper()
	pk.env.alter(workQueue, func(q *broker.QueueSettings) { q.OnDeadLetter = "park" })
}

// session sends messages of a session to workQueue, the first of which becomes a dead letter.
func (pk parking) session(ids ...string) {
	pk.t.Helper()
	pk.on()
	pk.env.sendSession(workQueue, "a", ids...)
	w := pk.env.open(workQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one(ids[0])))
	w.none()
	w.close()
	pk.env.snapshot(workQueue)
	pk.env.audit()
}

// resubmit resubmits dead letters of workQueue.
func (pk parking) resubmit(numbers ...int64) {
	pk.t.Helper()
	for _, n := range numbers {
		if _, err := pk.h.Broker.Resubmit(pk.ctx, workQueue, n); err != nil {
			pk.t.Fatalf("resubmit %d: %v", n, err)
		}
		pk.env.snapshot(workQueue)
	}
}

// released checks that nothing of workQueue is parked and nothing is left over.
func (pk parking) released() {
	pk.t.Helper()
	snap := pk.env.snapshot(workQueue)
	pk.equal("parked", []any{pk.env.queue(workQueue).Parked, len(snap.Parked), len(snap.Locks)}, []any{0, 0, 0})
	pk.env.audit()
}
