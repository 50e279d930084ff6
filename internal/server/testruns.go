package server

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/hidden/inadmin"
	"parley/internal/runner/outbound"
)

// testRunWait bounds how long a test run waits for its turn and for its version to load.
const testRunWait = 2 * time.Minute

// testRuns admits one test run of each plugin, and runs them in the order of their arrival, on a quarter of the processors.
type testRuns struct {
	*Server
	admitted sync.Map      // the names of the plugins that have one
	slots    chan struct{} // semaphore
}

func (s *Server) newTestRuns() *testRuns {
	return &testRuns{Server: s, slots: make(chan struct{}, max(runtime.GOMAXPROCS(0)/4, 1))}
}

// load implements inadmin.TestLoader.
func (t *testRuns) load(ctx context.Context, plugin, version string, run func(*inadmin.TestVersion) error) error {
	if _, isRunning := t.admitted.LoadOrStore(plugin, nil); isRunning {
		return broker.ErrQuota.With("plugin %s has a test run under way; try again when that has ended", plugin)
	}
	defer t.admitted.Delete(plugin)
	ctx, cancel := context.WithTimeoutCause(ctx, testRunWait, broker.ErrQuota.With("this host is too busy for a test run; try again later"))
	defer cancel()
	defer context.AfterFunc(t.life, cancel)()
	select {
	case t.slots <- struct{}{}:
		defer func() { <-t.slots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	code, o, entry, err := t.plugins.ForTest(ctx, plugin, version)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	// It reads no queue, writes to no log, and has circuit breakers of its own.
	o.Peeker, o.Retainer, o.Log = nil, nil, nil
	o.HTTP = outbound.NewClient(outbound.Options{Network: t.resources.network, Unavailable: entry.UnavailableStatuses, NoBreaker: entry.OnUnavailable == "fail"})
	defer o.HTTP.Close()
	loaded, err := guest.Load(ctx, code, o)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer func() { _ = loaded.Close(context.WithoutCancel(ctx)) }() // nothing runs in it
	return run(&inadmin.TestVersion{Plugin: loaded, Queue: entry.Queue, Secrets: o.Secrets, Count: func(res *host.Result) { t.recorder.CountTestRun(plugin, res) }})
}
