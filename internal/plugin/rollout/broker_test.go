package rollout

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

// TestACanaryTurnsNoQueueOff has a canary fail at all it gets, on queues that turn OFF at the first rollback and dead-letter at the first failed delivery.
// Every message is handled by the version that runs, in order, and none is lost.
func TestACanaryTurnsNoQueueOff(t *testing.T) {
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	for i, handle := range []func(*host.Invocation) model.Settlement{breaks, buries, buriesOne} {
		for _, scope := range []string{"message", "queue"} {
			t.Run(fmt.Sprint(i, " ", scope), func(t *testing.T) {
				name := fmt.Sprint("q", i, scope)
				q := broker.DefaultQueue(name, true)
				q.Poison.Scope, q.Poison.Rollbacks, q.MaxDelivery = scope, 1, 1
				if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false); err != nil {
					t.Fatal(err)
				}
				failsAtAll(t, b, name, handle)
			})
		}
	}
}

func failsAtAll(t *testing.T, b *redisbroker.Broker, queue string, handle func(*host.Invocation) model.Settlement) {
	const sessions, each = 20, 5
	var mu sync.Mutex
	handled, total := map[string][]string{}, 0
	current := &fake{digest: "old", handle: func(inv *host.Invocation) model.Settlement {
		mu.Lock()
		defer mu.Unlock()
		m := inv.Unit.Messages[0]
		handled[m.SessionID] = append(handled[m.SessionID], string(m.Body))
		total++
		return model.Settlement{}
	}}
	c := NewCanary(current, &fake{digest: "new", handle: handle}, 0.5)
	serve(t, host.Config{
		Readers: b, Waker: b, Maintainer: b, Name: "h", Log: slog.New(slog.DiscardHandler),
		Plugins: []host.PluginConfig{{Name: "p", Queue: queue, Runner: c}},
	})
	var want []string
	for n := range each {
		want = append(want, fmt.Sprint(n))
		for s := range sessions {
			if _, err := b.Send(t.Context(), queue, broker.Outgoing{SessionID: fmt.Sprint(s), Body: []byte(fmt.Sprint(n))}); err != nil {
				t.Fatal(err)
			}
		}
	}
	redistest.Eventually(t, "every message is handled", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return total == sessions*each
	})
	for s := range sessions {
		if got := handled[fmt.Sprint(s)]; !slices.Equal(got, want) {
			t.Errorf("of session %d were handled %v, want %v", s, got, want)
		}
	}
	info, err := b.Queue(t.Context(), queue)
	if err != nil || info.Status != broker.QueueActive {
		t.Errorf("the queue is %s, %v", info.Status, err)
	}
	if dead, err := b.Peek(t.Context(), queue+"/$DeadLetterQueue", 0, 9); err != nil || len(dead) > 0 {
		t.Errorf("dead letters: %v, %v", dead, err)
	}
	if canary, _ := c.Counts(); canary.Failed == 0 || canary.Failed != canary.Units {
		t.Errorf("the canary has %+v", canary)
	}
}

// serve runs a host until the end of the test.
func serve(t *testing.T, cfg host.Config) {
	t.Helper()
	h, err := host.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- h.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the host ended with %v", err)
		}
	})
}
