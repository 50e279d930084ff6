package redisbroker

import (
	"context"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestAnIdleReaderThatClosesWakesNobody: else each host would open a reader again for every one that closes, for ever. One that
// gives something back does.
func TestAnIdleReaderThatClosesWakesNobody(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b, err := Open(ctx, Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	applyDefinitions(t, b, queuesNamed("idle", "last"))
	x := &woken{t: t, b: b, queues: make(chan string, 100)}
	go func() { _ = b.Wakes(ctx, func(q string) { x.queues <- q }) }()
	<-x.queues // all: the subscription stands
	x.close(x.take("idle", 0))
	if n := x.untilLast(); n != 0 {
		t.Errorf("an idle reader that closed woke the queue %d times", n)
	}
	if _, err := b.Send(ctx, "idle", broker.Outgoing{}); err != nil {
		t.Fatal(err)
	}
	holder := x.take("idle", 1)
	waiter := x.take("idle", 0) // it sleeps now
	x.close(holder)
	if n := x.untilLast(); n != 2 {
		t.Errorf("the send and what was given back woke the queue %d times, want 2", n)
	}
	x.close(waiter)
}

// woken hears which queues of a broker are woken: idle, which is looked at, and last, which tells that all before it was heard.
type woken struct {
	t      *testing.T
	b      *Broker
	queues chan string
}

// take opens a reader, which must be handed so many units.
func (x *woken) take(queue string, units int) model.Reader {
	x.t.Helper()
	r, err := x.b.OpenReader(x.t.Context(), queue, model.ReaderOptions{Slots: 1, Limit: 4})
	if err != nil {
		x.t.Fatal(err)
	}
	rep, err := r.Turn(x.t.Context(), oneSlot())
	if err != nil || len(rep.Units) != units {
		x.t.Fatalf("%d units, %v; want %d", len(rep.Units), err, units)
	}
	return r
}

func (x *woken) close(r model.Reader) {
	x.t.Helper()
	if err := r.Close(x.t.Context()); err != nil {
		x.t.Fatal(err)
	}
}

// untilLast returns how often idle was woken before last was, which is woken by a message.
func (x *woken) untilLast() (idle int) {
	x.t.Helper()
	x.close(x.take("last", 0))
	if _, err := x.b.Send(x.t.Context(), "last", broker.Outgoing{}); err != nil {
		x.t.Fatal(err)
	}
	redistest.Eventually(x.t, "last to be woken", func() bool {
		for len(x.queues) > 0 {
			switch <-x.queues {
			case "last":
				return true
			case "idle":
				idle++
			}
		}
		return false
	})
	if _, err := x.b.Purge(x.t.Context(), "last"); err != nil {
		x.t.Fatal(err)
	}
	return idle
}
