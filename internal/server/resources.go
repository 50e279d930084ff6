package server

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/outbound"
)

// pendingCircuits is how many breaker changes wait to be recorded. Further ones are only logged.
const pendingCircuits = 256

// resources is what a host gives its plugins: secrets, HTTP clients, a memory budget and read access to the broker.
type resources struct {
	opt      *Options
	log      *slog.Logger
	network  *outbound.Network
	budget   *guest.Budget
	circuits chan model.CircuitChange
	broker   atomic.Pointer[redisbroker.Broker] // nil until connected, which is after modules are loaded

	onDemand sync.Map // has the *pluginResources of each loaded plugin of a template

	mu      sync.Mutex   // guards current, and the plugins of every set
	current *resourceSet // of the running plugins
}

func newResources(opt *Options, log *slog.Logger) (r *resources, err error) {
	r = &resources{opt: opt, log: log, circuits: make(chan model.CircuitChange, pendingCircuits), current: &resourceSet{}}
	opt.Redactor.AddURL(opt.Config.Host.Outbound.Proxy)
	r.budget = newBudget(opt.Config.Host.MemoryBudget, os.DirFS("/"), log)
	r.network, err = deploy.Network(opt.Config, r.serverAddresses)
	return r, err
}

func (r *resources) closeBreakers() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, own := range r.current.plugins {
		own.client.CloseBreakers()
	}
	for own := range r.onDemand.Range {
		own.(*pluginResources).client.CloseBreakers()
	}
}

func (r *resources) circuitChanged(c model.CircuitChange) {
	if c.Open {
		r.log.Warn("circuit breaker opened; messages for this destination are postponed",
			slog.String("plugin", c.Plugin), slog.String("destination", c.Destination), slog.String("reason", c.Reason))
	} else {
		r.log.Info("circuit breaker closed", slog.String("plugin", c.Plugin), slog.String("destination", c.Destination))
	}
	select {
	case r.circuits <- c:
	default:
	}
}

// recordCircuits writes an event for each breaker change until ctx ends.
func (r *resources) recordCircuits(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case change := <-r.circuits:
			if err := r.broker.Load().ReportCircuit(ctx, change); err != nil && ctx.Err() == nil {
				r.log.Warn("cannot record a circuit breaker event", slog.Any("error", err))
			}
		}
	}
}

// serverAddresses returns the addresses of Redis, which plugins must never dial.
func (r *resources) serverAddresses() []netip.AddrPort {
	if b := r.broker.Load(); b != nil {
		return b.ServerAddresses()
	}
	return nil
}

// Peek implements model.Peeker.
func (r *resources) Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error) {
	if b := r.broker.Load(); b != nil {
		return b.Peek(ctx, path, from, limit)
	}
	return nil, broker.ErrUnreachable.With("peek %s: not connected yet", path)
}

// Retained implements model.Retainer.
func (r *resources) Retained(ctx context.Context, handle string) ([]model.RetainedMessage, error) {
	if b := r.broker.Load(); b != nil {
		return b.Retained(ctx, handle)
	}
	return nil, broker.ErrUnreachable.With("read conversation %s: not connected yet", handle)
}
