package brokertest

import (
	"sync/atomic"

	"parley/broker"
	"parley/internal/model"
)

// storeLimitRules need a store that can run out of memory or of connections.
var storeLimitRules = []test{
	{"dead-lettering works while the store is full (SE-5)", fullStore},
	{"receivers that wait hold up no settlement", starvedPool},
}

func fullStore(e *env) {
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	u := w.one("m")
	e.h.Full(true)
	_, err := e.h.Broker.Send(e.ctx, plainQueue, message("refused"))
	e.wantErr("send to a full store", err, broker.ErrQuota)
	w.want(model.DeadLettered, failure(u))
	e.h.Full(false)
	e.equal("dead letters", len(e.dead(plainQueue)), 1)
	e.equal("left", e.queue(plainQueue).Counts.Ready, 0)
	e.snapshot(plainQueue)
	e.send(plainQueue, "again")
	e.equal("goes on", e.drainAll(plainQueue), "[again]")
}

func starvedPool(e *env) {
	b := e.h.StarvePool(2)
	e.send(plainQueue, "m")
	w := e.openAt(b, plainQueue, 1)
	u := w.one("m")
	var returned atomic.Int64
	for range 8 {
		go func() {
			_, _ = b.Receive(e.ctx, sinkQueue, model.ReceiveOptions{Max: 1, Top: 1, Wait: testLimit})
			returned.Add(1)
		}()
	}
	e.until("receivers wait", func() bool { return e.snapshot(sinkQueue).Asleep })
	w.commit(u)
	e.equal("receivers that returned before the settlement", returned.Load(), 0)
}
