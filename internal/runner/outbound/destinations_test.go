package outbound

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// BenchmarkDeadDestinations reports the memory that a plugin keeps after one failed call to each of 100,000 hosts.
func BenchmarkDeadDestinations(b *testing.B) {
	client := NewClient(Options{Network: &Network{
		Resolve: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("203.0.113.7")}, nil
		},
		Dial: func(context.Context, netip.AddrPort) (net.Conn, error) { return nil, errors.New("refused") },
	}})
	rules := Rules{Grants: []Grant{anyPublic}, Limits: DefaultLimits, BreakerPerURL: true}
	before := liveHeap()
	for i := range 100_000 {
		inv := &host.Invocation{Unit: &model.Unit{Messages: []broker.Message{{StoredUID: "uid"}}}}
		s := NewSession(b.Context(), client, &rules, inv, func(text string) string { return text })
		req, _ := NewRequest("POST", "https://c"+strconv.Itoa(i)+".test", nil)
		call, _ := s.Start(req)
		if _, err := s.Wait(call); !errors.Is(err, ErrUnreachable) || !s.Postpone(&host.Result{}) {
			b.Fatal(err)
		}
		s.End()
	}
	b.ReportMetric(float64(liveHeap()-before)/(1<<20), "MiB")
	runtime.KeepAlive(client)
}

func TestTransportsAreReplacedAfterManyFailures(t *testing.T) {
	t.Parallel()
	r := &recorder{answers: [][]string{{"203.0.113.7"}}}
	x := newTester(t, Options{Network: r.network()}, "https://*")
	pool := x.client.pool
	before := pool.current.Load()
	pool.failures.Store(failuresPerTransport - 1)
	if _, err := x.get(x.session(), "https://a.test"); !errors.Is(err, ErrUnreachable) || pool.current.Load() == before {
		t.Errorf("the transports were kept after %v", err)
	}
}
