package redisbroker_test

import (
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
)

// TestObserveScriptsTellsOfEachCall: of single calls, and of those in a transaction, as turns of plain messages are.
func TestObserveScriptsTellsOfEachCall(t *testing.T) {
	each(t, func(t *testing.T, op func(redisbroker.Options) *redisbroker.Broker) {
		b := op(redisbroker.Options{})
		if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("a", false)}}, false); err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex // guards took
		took := map[string]time.Duration{}
		b.ObserveScripts(func(script string, d time.Duration) {
			mu.Lock()
			defer mu.Unlock()
			took[script] += d
		})
		r := open(t, b, "a", 1)
		for range 3 { // the first call of a script brings its text, and is not told
			if _, err := b.Send(t.Context(), "a", broker.Outgoing{}); err != nil {
				t.Fatal(err)
			}
			take(t, r, 0, 1, model.Settlement{Unit: take(t, r, 1, 1).Units[0]})
		}
		mu.Lock()
		defer mu.Unlock()
		for _, script := range []string{"append", "plain"} {
			if took[script] <= 0 {
				t.Errorf("nothing was told of %s: %v", script, took)
			}
		}
	})
}
