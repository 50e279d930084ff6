package brokertest

import (
	"parley/broker"
	"parley/internal/model"
)

// queue returns a queue's QueueInfo.
func (e *env) queue(name string) broker.QueueInfo {
	e.t.Helper()
	info, err := e.h.Broker.Queue(e.ctx, name)
	if err != nil {
		e.t.Fatalf("queue %s: %v", name, err)
	}
	return info
}

// snapshot takes a snapshot of queue and checks it against the invariants.
func (e *env) snapshot(queue string) model.Snapshot {
	e.t.Helper()
	snap, err := e.h.Broker.Snapshot(e.ctx, queue)
	if err != nil {
		e.t.Fatalf("snapshot of %s: %v", queue, err)
	}
	for _, v := range Violations(snap) {
		e.t.Errorf("%s: %s", queue, v)
	}
	return snap
}

// stored returns the row of the message whose id is id, or nil.
func (e *env) stored(queue, id string) *model.StoredMessage {
	e.t.Helper()
	snap := e.snapshot(queue)
	for i := range snap.Messages {
		if snap.Messages[i].MessageID == id {
			return &snap.Messages[i]
		}
	}
	return nil
}

// dead returns the dead letters of queue.
func (e *env) dead(queue string) []broker.Message {
	e.t.Helper()
	l, err := e.h.Broker.List(e.ctx, queue, 0, 1000)
	if err != nil {
		e.t.Fatalf("dead letters of %s: %v", queue, err)
	}
	return l
}

// events returns the kept events of queue that have that type.
func (e *env) events(queue, kind string) []broker.Event {
	e.t.Helper()
	var found []broker.Event
	err := e.h.Broker.Events(e.ctx, broker.EventQuery{}, func(ev broker.Event) bool {
		if ev.Queue == queue && ev.Type == kind {
			found = append(found, ev)
		}
		return true
	})
	if err != nil {
		e.t.Fatalf("events: %v", err)
	}
	return found
}

// audit asserts that an audit of the given queues, or of all, finds no difference.
func (e *env) audit(queues ...string) {
	e.t.Helper()
	rep, err := e.h.Broker.Audit(e.ctx, queues...)
	if err != nil || !rep.Clean() {
		e.t.Fatalf("audit of %v: %v, %+v", queues, err, rep)
	}
	if len(queues) == 0 {
		queues = usualQueues
	}
	for _, q := range queues {
		e.snapshot(q)
	}
}

// peek returns the names of the ready messages at path.
func (e *env) peek(path string) []string {
	e.t.Helper()
	ms, err := e.h.Broker.Peek(e.ctx, path, 0, 1000)
	if err != nil {
		e.t.Fatalf("peek %s: %v", path, err)
	}
	var ids []string
	for _, m := range ms {
		if m.Status == broker.StatusReady {
			ids = append(ids, name(m))
		}
	}
	return ids
}
