package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"weak"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestTwentyReloadsUnderLoad changes one plugin with every reload, adds and removes a second, and leaves a third alone. Each forwards its
// messages to a handler that counts them. It is not parallel, because it counts goroutines.
func TestTwentyReloadsUnderLoad(t *testing.T) {
	tier.Matrix(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	const base = "host: {cache: CACHE, memory_budget: 4GiB}\n" +
		"queues: [{name: changed, max_delivery_count: 1}, {name: toggled, max_delivery_count: 1}, {name: steady, max_delivery_count: 1}, {name: pushed, max_delivery_count: 1}]\n"
	forward := compiled.PluginFile(t, "../../cmd/internal/cli/testdata/forward")
	file := func(n int) string {
		text := base + fmt.Sprintf("plugins:\n- {name: steady, queue: steady, source: %[1]q}\n"+
			"- {name: changed, queue: changed, source: %[1]q, top: %[2]d, max_queue_readers: %[2]d, limits: {memory: %[3]dMiB}}\n"+
			"- {name: pushed, queue: pushed, unavailable_statuses: [%[4]d], push: {url: %[5]q}}\n", forward, 1+n%4, 64+n, 550+n, receiver.URL)
		if n%2 == 0 {
			text += fmt.Sprintf("- {name: toggled, queue: toggled, source: %q}\n", forward)
		}
		return text
	}
	var arrived sync.Map
	var arrivals atomic.Int64
	count := native.HandlerFunc(func(_ context.Context, m *native.Message) error {
		if _, twice := arrived.LoadOrStore(string(m.Body), true); twice {
			t.Errorf("%s arrived twice", m.Body)
		}
		arrivals.Add(1)
		return nil
	})
	x := newReloadRig(t).start(base, Options{Handlers: []Handler{{Queue: "out", Handler: count}}})
	x.must(x.reloadWith(file(0)))
	x.must(x.reloadWith(base))
	idleGoroutines := settledGoroutines(t)
	x.must(x.reloadWith(file(0)))

	var sent atomic.Int64
	var stop atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer stop.Store(true)
	queues := []string{"changed", "toggled", "steady", "pushed"}
	load.Go(func() {
		for ; !stop.Load(); sent.Add(1) {
			n := sent.Load()
			for _, queue := range queues {
				m := broker.Outgoing{Body: fmt.Appendf(nil, "%s %d", queue, n)}
				if n%2 == 0 {
					m.SessionID = queue + strconv.FormatInt(n%10, 10)
				}
				if _, err := x.broker.Send(t.Context(), queue, m); err != nil {
					t.Error(err)
					return
				}
			}
		}
	})

	// An open plugin is a member of the memory budget and refers to its secrets, so they are collected only after it has closed its instances.
	var secrets []weak.Pointer[guest.Secrets]
	steady := x.resources.current.plugins["steady"]
	for n := 1; n <= 20; n++ {
		before := x.monitor("changed").Settled[model.Committed]
		redistest.Eventually(t, "commits between reloads", func() bool { return x.monitor("changed").Settled[model.Committed] > before+30 })
		x.must(x.reloadWith(file(n)))
		for _, own := range x.resources.current.plugins {
			if own != steady {
				secrets = append(secrets, weak.Make(own.secrets))
			}
		}
	}
	stop.Store(true)
	load.Wait()
	if x.resources.current.plugins["steady"] != steady || x.logged("changed=\"changed, pushed\"") != 20 {
		t.Error("the reloads did not change just the two plugins")
	}

	redistest.Eventually(t, "all messages", func() bool {
		return arrivals.Load() == 3*sent.Load() && x.monitor("pushed").Settled[model.Committed] == sent.Load()
	})
	for _, queue := range queues { // one counted failure would have made a dead letter
		info, err := x.broker.Queue(t.Context(), queue)
		if m := x.monitor(queue); err != nil || info.Counts.Total != 0 || m.Errors+m.LeaseLosses+m.Settled[model.DeadLettered]+m.Settled[model.RolledBack] != 0 {
			t.Errorf("%s: %+v, %+v, %v", queue, info.Counts, m, err)
		}
	}
	t.Logf("%d messages", 4*sent.Load())

	x.must(x.reloadWith(base))
	redistest.Eventually(t, "the replaced plugins to be freed", func() bool {
		runtime.GC()
		for _, s := range secrets {
			if s.Value() != nil {
				return false
			}
		}
		return true
	})
	defer func() {
		if t.Failed() {
			t.Logf("%d goroutines before the reloads; now:\n%s", idleGoroutines, strings.Join(goroutines(), "\n\n"))
		}
	}()
	redistest.Eventually(t, "the goroutines to end", func() bool { return len(goroutines()) <= idleGoroutines })
}

// goroutines returns all stacks but those of the counting handler's workers, which stay warm for a minute.
func goroutines() []string {
	stacks := make([]byte, 1<<20)
	all := strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n")
	return slices.DeleteFunc(all, func(stack string) bool { return strings.Contains(stack, "native.(*worker).run") })
}

// settledGoroutines returns the number of goroutines once it has been the same for a hundred polls.
func settledGoroutines(t *testing.T) (n int) {
	same := 0
	redistest.Eventually(t, "the host to become idle", func() bool {
		if now := len(goroutines()); now != n {
			n, same = now, 0
		}
		same++
		return same > 100
	})
	return n
}
