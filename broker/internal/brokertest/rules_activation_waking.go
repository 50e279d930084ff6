package brokertest

import (
	"context"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// wakingRules say that whatever makes work deliverable wakes the readers that sleep.
var wakingRules = []test{
	{"a send wakes a reader", func(e *env) {
		wakes(e, func() func() { return func() { e.send(workQueue, "m") } })
	}},
	{"a message of a dialog wakes a reader", func(e *env) {
		wakes(e, func() func() { c := e.dialog.begin(); return func() { e.dialog.say(c, "m") } })
	}},
	{"a timer wakes a reader", func(e *env) {
		wakes(e, func() func() {
			c := e.dialog.begin()
			e.dialog.say(c, "m")
			w := e.open(workQueue, 1)
			u := w.one("m")
			w.commit(u, arm(u.Messages[0].Conversation, time.Second))
			return func() { e.advance(2 * time.Second) }
		})
	}},
	{"a rollback wakes a reader", func(e *env) {
		wakes(e, holding(e, func(w *worker, u *model.Unit) { w.fail(u) }))
	}},
	{"a unit that is given back wakes a reader", func(e *env) {
		wakes(e, holding(e, func(w *worker, u *model.Unit) { w.want(model.Released, release(u)) }))
	}},
	{"a reader that closes wakes another", func(e *env) {
		wakes(e, holding(e, func(w *worker, _ *model.Unit) { w.close() }))
	}},
	{"a commit that leaves more wakes a reader", func(e *env) {
		wakes(e, holding(e, func(w *worker, u *model.Unit) { w.commit(u) }))
	}},
	{"a lost host wakes a reader", func(e *env) {
		wakes(e, holding(e, func(*worker, *model.Unit) { e.expire() }))
	}},
	{"the end of a retry pause wakes a reader", func(e *env) {
		wakes(e, func() func() {
			e.sendSession(workQueue, "a", "m")
			w := e.open(workQueue, 1)
			w.want(model.RolledBack, pause(w.one("m"), time.Second))
			return func() { e.advance(2 * time.Second) }
		})
	}},
	{"turning the queue ON wakes a reader", func(e *env) {
		wakes(e, func() func() {
			wakeSleepers(e)
			e.status(workQueue, broker.QueueOff)
			return func() { e.status(workQueue, broker.QueueActive) }
		})
	}},
	{"what a handler sends wakes a reader", func(e *env) {
		e.send(sinkQueue, "p")
		w := e.open(sinkQueue, 1)
		u := w.one("p")
		wakes(e, func() func() {
			return func() {
				w.commit(u, model.Effect{Kind: model.EffectSendTo, Queue: workQueue, Message: message("m")})
			}
		})
	}},
	{"a dead letter wakes the reader of dead letters, and so does the end of its rest", func(e *env) {
		count := listenBy(e, deadPath, func() { e.died("hello") })
		w := e.open(deadPath, 1)
		w.none()
		before := count()
		e.died("m")
		e.until("a wake-up", func() bool { return count() > before })
		w.want(model.RolledBack, failure(w.one("m")))
		w.none()
		before = count()
		e.equal("ready", e.advance(time.Second).Ready, []string{deadPath})
		e.until("another", func() bool { return count() > before })
		w.commit(w.one("m"))
	}},
	{"a transmission wakes a reader", func(e *env) {
		wakes(e, func() func() {
			c := e.dialog.begin()
			e.status(workQueue, broker.QueueOff)
			e.dialog.say(c, "m")
			e.status(workQueue, broker.QueueActive)
			return func() { e.until("transmitted", func() bool { return e.advance(5*time.Second).Transmitted > 0 }) }
		})
	}},
}

// wakes sets up workQueue with nothing deliverable, lets a reader go idle, runs the action, and asserts that the reader
// is woken and gets a unit.
func wakes(e *env, prepare func() (act func())) {
	e.t.Helper()
	count := listen(e, workQueue)
	act := prepare()
	lease := model.ReaderOptions{Slots: 1, Limit: 1000, Lease: time.Hour}
	var w *worker
	if e.queue(workQueue).Status.CanReceive() {
		r, err := e.h.Broker.OpenReader(e.ctx, workQueue, lease)
		if err != nil {
			e.t.Fatalf("open reader: %v", err)
		}
		w = &worker{e: e, r: r, top: 1, slots: make([][]*model.Unit, 1)}
		w.none()
		e.equal("asleep after an empty receive", e.snapshot(workQueue).Asleep, true)
	}
	before := count()
	act()
	e.until("a wake-up", func() bool { return count() > before })
	if w == nil {
		w = e.open(workQueue, 1)
	}
	if rep := w.receive(); len(rep.Units) != 1 {
		e.t.Fatalf("woken for nothing: %v", names(rep.Units))
	}
}

// listen counts the wake-ups of queue from now on; it returns when the subscription is known to work.
func listen(e *env, queue string) func() int {
	e.t.Helper()
	return listenBy(e, queue, func() { e.send(queue, "hello") })
}

// listenBy is listen for a path, with hello to send the probe message.
func listenBy(e *env, queue string, hello func()) func() int {
	e.t.Helper()
	var (
		mu sync.Mutex
		n  int
	)
	count := func() int { mu.Lock(); defer mu.Unlock(); return n }
	ctx, cancel := context.WithCancel(e.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = e.h.Peer.Wakes(ctx, func(q string) {
			mu.Lock()
			defer mu.Unlock()
			if q == queue {
				n++
			}
		})
	}()
	e.t.Cleanup(func() { cancel(); <-done })
	w := e.open(queue, 1)
	e.until("the first wake-up", func() bool {
		w.none()
		hello()
		w.commit(w.one("hello"))
		return count() > 0
	})
	w.close()
	return count
}

// holding sets up a locked message followed by another of its session, and then applies act to it.
func holding(e *env, act func(*worker, *model.Unit)) func() func() {
	return func() func() {
		e.sendSession(workQueue, "a", "m", "more")
		w := e.open(workQueue, 1)
		u := w.one("m")
		return func() { act(w, u) }
	}
}

// wakeSleepers leaves workQueue asleep with one message stored in it.
func wakeSleepers(e *env) {
	e.send(workQueue, "m")
	w := e.open(workQueue, 2)
	u := w.one("m")
	w.none()
	e.status(workQueue, broker.QueueOff)
	w.want(model.Released, release(u))
	w.close()
}
