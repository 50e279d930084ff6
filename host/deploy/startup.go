package deploy

import (
	"context"
	"log/slog"
	"slices"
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

// startup compiles and starts plugins, smallest first. One at a time, because each compilation uses all processors.
type startup struct {
	results chan startResult // one for each plugin
	ended   chan struct{}    // closed when nothing compiles any more
	pending map[int]bool     // plugins without a result
}

type startResult struct {
	index int
	err   error
}

// startAll returns at once.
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
		for _, i := range order {
			s.results <- startResult{i, plugins[i].Start(ctx)}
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

// wait waits for all plugins, up to timeout, and returns the first failure.
func (s *startup) wait(timeout time.Duration) (failed startResult) {
	late := time.NewTimer(timeout)
	defer late.Stop()
	for len(s.pending) > 0 {
		select {
		case r := <-s.results:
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
		_ = h.Activate(plugins[i].Queue, false) // the host has the queue
	}
}

// activate activates each remaining plugin once it has started, and passes failures to failed. It returns after the last one, or when ctx ends.
func (s *startup) activate(ctx context.Context, h activator, plugins []host.PluginConfig, log *slog.Logger, failed func(index int, err error)) {
	for len(s.pending) > 0 {
		select {
		case r := <-s.results:
			p := plugins[r.index]
			delete(s.pending, r.index)
			if r.err != nil {
				if ctx.Err() == nil {
					failed(r.index, r.err)
				}
				continue
			}
			_ = h.Activate(p.Queue, true) // the host has the queue
			log.Info("a plugin is ready", slog.String("plugin", p.Name), slog.String("queue", p.Queue))
		case <-ctx.Done():
			return
		}
	}
}
