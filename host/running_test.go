package host

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

// fakeRunner is a plugin that is a Go function.
type fakeRunner struct {
	handle func(ctx context.Context, inv *Invocation) model.Settlement

	running, peak, runs atomic.Int64
}

func (f *fakeRunner) Run(ctx context.Context, inv *Invocation) Result {
	f.runs.Add(1)
	n := f.running.Add(1)
	defer f.running.Add(-1)
	for p := f.peak.Load(); n > p && !f.peak.CompareAndSwap(p, n); p = f.peak.Load() {
	}
	if f.handle == nil {
		return Result{}
	}
	return Result{Settlement: f.handle(ctx, inv)}
}

func (f *fakeRunner) Digest() string              { return "d1" }
func (f *fakeRunner) Close(context.Context) error { return nil }

// sleeps is a handler that takes d and gives up when its context ends.
func sleeps(d time.Duration) func(context.Context, *Invocation) model.Settlement {
	return func(ctx context.Context, _ *Invocation) model.Settlement {
		if !sleep.For(ctx, d) {
			return model.Settlement{Verdict: model.VerdictRelease}
		}
		return model.Settlement{}
	}
}

// lines is a log for tests. Safe for concurrent use.
type lines struct {
	mu  sync.Mutex // guards buf
	buf bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *lines) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.buf.String(), part)
}

// running is a host that runs in a test.
type running struct {
	t      *testing.T
	host   *Host
	broker *fakeBroker // nil when the test runs on Redis
	log    *lines
	stop   context.CancelFunc
	ended  chan error
}

// start runs a host over b; edit may change its configuration. It is stopped, and the broker's findings are checked, at
// the end of the test.
func start(t *testing.T, b *fakeBroker, edit func(*Config)) *running {
	t.Helper()
	r := run(t, Config{Readers: b, Waker: b, Maintainer: b, Name: "h"}, edit)
	r.broker = b
	synctest.Wait()
	return r
}

// halt stops the host and waits for it. It may be called more than once.
func (r *running) halt() {
	r.t.Helper()
	r.stop()
	if err := <-r.ended; err != nil {
		r.t.Errorf("Run: %v", err)
	}
	r.ended <- nil
	if r.broker == nil {
		return
	}
	r.broker.mu.Lock()
	defer r.broker.mu.Unlock()
	for _, f := range r.broker.faults {
		r.t.Error(f)
	}
	r.broker.faults = nil
}

func (r *running) info(queue string) MonitorInfo {
	r.t.Helper()
	for _, i := range r.host.Monitors() {
		if i.Queue == queue {
			return i
		}
	}
	r.t.Fatalf("no monitor for %s", queue)
	return MonitorInfo{}
}

// until polls cond, in the time of the test, and fails after limit. It returns when the host has done all else of that instant.
func (r *running) until(limit time.Duration, what string, cond func() bool) {
	r.t.Helper()
	end := time.Now().Add(limit)
	// cond sees only a host at rest. Otherwise the scheduler would decide whether the clock advances, and so which timers fire next.
	for synctest.Wait(); !cond(); synctest.Wait() {
		if time.Now().After(end) {
			r.t.Fatalf("after %v still not: %s\n%+v", limit, what, r.host.Monitors())
		}
		time.Sleep(max(time.Millisecond, limit/2000))
	}
}

// one is a configuration of one plugin on queue q.
func one(p PluginConfig) func(*Config) {
	return func(c *Config) {
		p.Queue, p.Name = cmp.Or(p.Queue, "q"), cmp.Or(p.Name, "p")
		c.Plugins = []PluginConfig{p}
	}
}
