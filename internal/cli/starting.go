package cli

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"parley/host"
	"parley/host/guest"
)

// startPatience is how long serve waits for its plugins to compile before it
// goes on without those that still do. Most come from the cache.
const startPatience = 2 * time.Second

// starter is a plugin that was checked.
type starter interface {
	Info() guest.Info
	Start(ctx context.Context) error
}

// activator is the host.
type activator interface {
	Activate(queue string, on bool) error
}

// starting compiles and starts plugins, one after the other since each takes
// all processors, the smallest modules first.
type starting struct {
	results chan started  // one for each plugin
	ended   chan struct{} // closed when nothing compiles any more
	waits   map[int]bool  // plugins without a result
}

// started says what became of a plugin.
type started struct {
	index int
	err   error
}

// start begins with the smallest module. It does not wait.
func start(ctx context.Context, plugins []starter) *starting {
	s := &starting{results: make(chan started, len(plugins)), ended: make(chan struct{}), waits: map[int]bool{}}
	order := make([]int, len(plugins))
	for i := range order {
		order[i] = i
		s.waits[i] = true
	}
	slices.SortStableFunc(order, func(a, b int) int { return plugins[a].Info().Size - plugins[b].Info().Size })
	go func() {
		defer close(s.ended)
		for _, i := range order {
			s.results <- started{i, plugins[i].Start(ctx)}
		}
	}()
	return s
}

// compiling reports whether a plugin still compiles.
func (s *starting) compiling() bool {
	select {
	case <-s.ended:
		return false
	default:
		return true
	}
}

// soon waits until all plugins are started or the time is over, and returns the
// first that cannot start.
func (s *starting) soon(patience time.Duration) (failed started) {
	late := time.NewTimer(patience)
	defer late.Stop()
	for len(s.waits) > 0 {
		select {
		case r := <-s.results:
			if delete(s.waits, r.index); r.err != nil {
				return r
			}
		case <-late.C:
			return started{}
		}
	}
	return started{}
}

// pause has h receive nothing for the plugins that still compile.
func (s *starting) pause(h activator, plugins []host.PluginConfig) {
	for i := range s.waits {
		_ = h.Activate(plugins[i].Queue, false) // the host has the queue
	}
}

// activate lets the plugins that still compile receive when they are started.
// It returns when the last has a result, or ctx ends. failed gets those that did not start.
func (s *starting) activate(ctx context.Context, h activator, plugins []host.PluginConfig, log *slog.Logger, failed func(index int, err error)) {
	for len(s.waits) > 0 {
		select {
		case r := <-s.results:
			p := plugins[r.index]
			delete(s.waits, r.index)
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
