package server

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// billedRig has customers whose attempts are counted apart from their usage.
type billedRig struct {
	*templateRig
	customers int
	service   string // which each attempt of testdata/tenant calls

	mu        sync.Mutex // guards ran
	ran, sent map[string]int64
}

func (x *billedRig) yaml(timeLimit int) string {
	return fmt.Sprintf(`{name: f, host: {cache: %q, outbound: {allow_networks: [127.0.0.0/8]}}, plugin_templates: [{name: "t-*", limits: {time: %ds}, capabilities: ["http:%s"]}]}`,
		compiled.Dir(), timeLimit, x.service)
}

func (x *billedRig) sendRound(customers int) {
	for n := range customers {
		name := nthPlugin(n)
		for range 1 + n%3 {
			x.send(name, broker.Outgoing{Body: []byte("fetch " + x.service + "/" + name)})
			x.sent[name]++
		}
	}
}

// drain waits as long as any handler runs, because a queue's turn can come after a thousand other plugins have been loaded.
func (x *billedRig) drain(t *testing.T) {
	t.Helper()
	for n := range x.customers {
		name := nthPlugin(n)
		for !x.isDrained(name) {
			before := x.ownCounts()
			redistest.Eventually(t, name+" to drain, or any handler to run", func() bool { return x.isDrained(name) || !maps.Equal(x.ownCounts(), before) })
		}
	}
}

func (x *billedRig) ownCounts() map[string]int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return maps.Clone(x.ran)
}

func checkUsageThroughFaults(t *testing.T, customers int, handlersCount bool) {
	x := &billedRig{templateRig: newScaleRig(t), customers: customers, ran: map[string]int64{}, sent: map[string]int64{}}
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.ran[r.URL.Path[1:]]++
	}))
	t.Cleanup(service.Close)
	x.service = service.URL
	code := module("1")
	if handlersCount {
		code = tenantModule(t)
	} else {
		x.ran = x.sent // each message is one attempt, since no fault below outlasts a lease
	}
	proxy := redistest.NewProxy(t, x.redis.Addr())
	hosts := []*reloadRig{newReloadRig(t), newReloadRig(t)}
	for i, h := range hosts {
		h.start(x.yaml(60), Options{Name: fmt.Sprint(i), Redis: client.Options{URL: proxy.URL()}})
	}
	x.create(0, customers, func(int) string { return code })

	retention := fmt.Sprint(((model.UsageDays + 1) * 24 * time.Hour).Milliseconds())
	isUsage := func(words []string) bool { return slices.Contains(words, retention) }
	x.sendRound(customers)
	for _, h := range hosts { // it unloads every plugin
		x.must(h.reloadWith(x.yaml(61)))
	}
	x.sendRound(customers)
	proxy.CutAll()
	// Only now, or CutAll could take the reply that the fault waits for. The first calls may only load the script.
	lostReply := proxy.CutReply(redistest.Nth(3, isUsage))
	redistest.Eventually(t, "a batch to lose its reply", func() bool {
		x.sendRound(1)
		select {
		case <-lostReply.Hit():
			return true
		case <-time.After(100 * time.Millisecond):
			return false
		}
	})
	x.drain(t)
	for _, h := range hosts {
		h.stop()
	}
	ran, usage := x.ownCounts(), x.usage()
	for name, sent := range x.sent {
		if u := usage[name]; u.Attempts != ran[name] || u.Messages != sent || handlersCount && (u.HTTPCalls != ran[name] || u.Fuel == 0) {
			t.Fatalf("%s has got %d messages and run %d times, and its usage is %+v", name, sent, ran[name], u)
		}
	}

	busy := min(customers, 10)
	killed := x.startProcess(x.yaml(61))
	x.sendRound(busy)
	x.drain(t)
	beforeTheBound := x.ownCounts()
	if handlersCount {
		<-time.After(2 * time.Second) // the bound
	} else { // the ordinary tier runs on loaded machines
		redistest.Eventually(t, "the usage", func() bool {
			usage := x.usage()
			return !slices.ContainsFunc(slices.Collect(maps.Keys(x.sent)), func(name string) bool { return usage[name].Messages < x.sent[name] })
		})
	}
	x.sendRound(busy)
	x.awaitDrained(nthPlugin(0))
	x.must(killed.cmd.Process.Kill())
	_ = killed.cmd.Wait() // it reports the signal
	ran, usage = x.ownCounts(), x.usage()
	for name, sent := range x.sent {
		if u := usage[name]; u.Attempts < beforeTheBound[name] || u.Attempts > ran[name] || u.Messages > sent-x.info(name).Counts.Total {
			t.Errorf("after a kill, %s has run %d times, %d of them before the bound, and its usage is %+v", name, ran[name], beforeTheBound[name], u)
		}
	}
}

func TestUsageIsExactThroughFaults(t *testing.T) {
	t.Parallel()
	checkUsageThroughFaults(t, 4, false)
}

func TestTheUsageOfAThousandCustomersEqualsTheirHandlersCounts(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t) // the test with fewer customers runs the same code
	checkUsageThroughFaults(t, 1000, true)
}
