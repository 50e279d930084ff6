package deploy

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/host"
	"parley/host/guest"
)

// startupWait is how long a host waits for its plugins to compile before it starts without the rest. Most come from the cache.
const startupWait = 2 * time.Second

// starter is a validated plugin that is not compiled yet.
type starter interface {
	Info() guest.Info
	Start(ctx context.Context) error
}

// activator is the part of host.Host that startup needs.
type activator interface {
	Activate(queue string, on bool) error
}

// startup compiles and starts plugins, smallest first. One at a time, because each compilation uses all processors. Large ones start
// together and take turns in package guest, so that one from the cache does not wait for one that compiles.
type startup struct {
	results chan startResult // one for each plugin
	ended   chan struct{}    // closed when nothing compiles any more
	pending map[int]bool     // plugins without a result
}

type startResult struct {
	index int
	err   error
	took  time.Duration
}

// startAll begins starting the plugins in the background, and returns at once.
func startAll(ctx context.Context, plugins []starter) *startup {
	s := &startup{results: make(chan startResult, len(plugins)), ended: make(chan struct{}), pending: map[int]bool{}}
	order := make([]int, len(plugins))
	for i := range order {
		order[i] = i
		s.pending[i] = true
	}
	slices.SortStableFunc(order, func(a, b int) int { return plugins[a].Info().Size - plugins[b].Info().Size })
	go func() {
		defer close(s.ended)
		var large sync.WaitGroup
		defer large.Wait()
		for _, i := range order {
			start := func() {
				began := time.Now()
				err := plugins[i].Start(ctx)
				s.results <- startResult{i, err, time.Since(began)}
			}
			if plugins[i].Info().Size > largeModule {
				large.Go(start)
			} else {
				start()
			}
		}
	}()
	return s
}

func (s *startup) compiling() bool {
	select {
	case <-s.ended:
		return false
	default:
		return true
	}
}

// wait waits for all plugins, up to timeout, and returns the first failure. A plugin that exceeds a compile limit stays pending, so that the
// host serves the others.
func (s *startup) wait(timeout time.Duration) (failed startResult) {
	late := time.NewTimer(timeout)
	defer late.Stop()
	var overLimit []startResult
	defer func() {
		for _, r := range overLimit {
			s.results <- r
		}
	}()
	for len(s.pending) > len(overLimit) {
		select {
		case r := <-s.results:
			if errors.Is(r.err, guest.ErrCompileLimit) {
				overLimit = append(overLimit, r)
				continue
			}
			if delete(s.pending, r.index); r.err != nil {
				return r
			}
		case <-late.C:
			return startResult{}
		}
	}
	return startResult{}
}

// pause deactivates the queues of plugins that are still compiling.
func (s *startup) pause(h activator, plugins []host.PluginConfig) {
	for i := range s.pending {
		_ = h.Activate(plugins[i].Queue, false) // cannot fail: the host has the queue
	}
}

// activate activates the plugin v if result says that it has started, and otherwise passes the failure to failed.
func (s *startup) activate(ctx context.Context, h activator, result startResult, v *pluginState, failed func(startResult)) {
	delete(s.pending, result.index)
	switch {
	case result.err == nil:
		_ = h.Activate(v.queue, true) // cannot fail: the host has the queue
		v.log.Info("a plugin is ready", slog.String("plugin", v.name), slog.String("queue", v.queue))
	case ctx.Err() == nil:
		failed(result)
	}
}
