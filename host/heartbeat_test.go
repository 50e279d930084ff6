package host

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestAnIdleHostIsListedUntilItStops(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		h, err := New(Config{
			Readers: e.Broker, Waker: e.Broker, Hosts: e.Broker, Name: "embedded", Log: slog.New(slog.DiscardHandler),
			Plugins: []PluginConfig{{Name: "p", Queue: "q", Runner: idleRunner{}}},
			Report:  func(m *model.MonitorReport) { m.Capabilities = "state" },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- h.Run(ctx) }()
		redistest.Eventually(t, "the host to be listed", func() bool {
			all, _ := e.ListHosts(ctx)
			return len(all) == 1 && all[0].Name == "embedded" && all[0].Monitors[0].Plugin == "p" && all[0].Monitors[0].Capabilities == "state"
		})
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		if all, err := e.ListHosts(t.Context()); err != nil || len(all) != 0 {
			t.Errorf("after Run: %+v, %v", all, err)
		}
	})
}

type idleRunner struct{}

func (idleRunner) Run(context.Context, *Invocation) Result { return Result{} }
func (idleRunner) Digest() string                          { return "" }
func (idleRunner) Close(context.Context) error             { return nil }

// recordedHosts records the number of monitors in each heartbeat.
type recordedHosts struct {
	HostRegistry
	sizes    []int
	removals int
	err      error
}

func (r *recordedHosts) PublishHost(_ context.Context, h model.HostReport, _ time.Duration) error {
	r.sizes = append(r.sizes, len(h.Monitors))
	r.removals += len(h.Removed)
	return r.err
}

func TestHeartbeatsCarryOnlyChanges(t *testing.T) {
	hosts := &recordedHosts{}
	h, err := New(Config{
		Readers: &env{}, Waker: &env{}, Namespace: "n", Hosts: hosts, Log: slog.New(slog.DiscardHandler),
		Plugins: []PluginConfig{{Queue: "a", Runner: idleRunner{}}, {Queue: "b", Runner: idleRunner{}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	expect := func(what string, after time.Duration, want ...int) {
		t.Helper()
		now, hosts.sizes = now.Add(after), nil
		if h.heartbeat.publish(t.Context(), now); !slices.Equal(hosts.sizes, want) {
			t.Errorf("%s: published %v monitors, want %v", what, hosts.sizes, want)
		}
	}
	expect("first", 0, 2)
	expect("no change", heartbeatInterval)
	_ = h.Activate("a", false)
	expect("one change", heartbeatInterval, 1)
	expect("keep-alive", heartbeatKeepAlive, 0)
	expect("resync", heartbeatResync, 2)
	hosts.err = errors.New("down")
	expect("failure", heartbeatKeepAlive, 0)
	hosts.err = nil
	expect("after a failure", heartbeatInterval, 2)
	h.heartbeat.monitors = func() []MonitorInfo { return h.Monitors()[1:] }
	expect("a removal", heartbeatInterval, 0)
	expect("no further change", heartbeatInterval)
	for range 3 {
		expect("resync", 2*removalMemory, 1)
	}
	if hosts.removals != 2 {
		t.Errorf("the removal was sent %d times, want it repeated by one resync", hosts.removals)
	}
}
