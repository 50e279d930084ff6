package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/deploy"
	"parley/host/guest"
	"parley/host/outbound"
	"parley/host/push"
)

// pendingCircuits is how many breaker changes wait to be recorded. Further ones are only logged.
const pendingCircuits = 256

// resources is what a host gives its plugins: secrets, HTTP clients, a memory budget and read access to the broker.
type resources struct {
	opt      *Options
	log      *slog.Logger
	network  *outbound.Network
	budget   *guest.Budget // nil: none
	circuits chan broker.CircuitChange
	broker   atomic.Pointer[redisbroker.Broker] // nil until connected, which is after modules are loaded

	mu      sync.Mutex               // guards the maps, which are keyed by a plugin's index in the config file
	clients map[int]*outbound.Client // shared by all versions, as are secrets
	secrets map[int]*guest.Secrets
}

func newResources(opt *Options, log *slog.Logger) (r *resources, err error) {
	r = &resources{
		opt: opt, log: log, circuits: make(chan broker.CircuitChange, pendingCircuits),
		clients: map[int]*outbound.Client{}, secrets: map[int]*guest.Secrets{},
	}
	opt.Redactor.AddURL(opt.Config.Host.Outbound.Proxy)
	if bytes := opt.Config.Host.MemoryBudget; bytes != nil {
		r.budget = guest.NewBudget(int64(*bytes))
	}
	r.network, err = deploy.Network(opt.Config, r.serverAddresses)
	return r, err
}

// provide implements deploy.Options.Provide.
func (r *resources) provide(i int) (func(*guest.Options), error) {
	secrets, httpClient, err := r.open(i)
	return func(o *guest.Options) {
		o.Log, o.Peeker, o.Retainer = cmp.Or(r.opt.PluginLogger, r.log), r, r
		o.Secrets, o.HTTP, o.Budget = secrets, httpClient, r.budget
	}, err
}

// open reads the secrets of plugin i and returns them with its HTTP client.
func (r *resources) open(i int) (*guest.Secrets, *outbound.Client, error) {
	values, err := r.readSecrets(i)
	if err != nil {
		return nil, nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.secrets[i] = guest.NewSecrets(values)
	if r.clients[i] == nil {
		p := &r.opt.Config.Plugins[i]
		r.clients[i] = outbound.NewClient(outbound.Options{
			Network: r.network, Unavailable: p.UnavailableStatuses, NoBreaker: p.OnUnavailable == "fail",
			OnCircuit: func(destination string, open bool, reason string) {
				r.circuitChanged(broker.CircuitChange{
					Plugin: p.Name, Queue: broker.ParsePath(p.Queue).Entity, Destination: r.opt.Redactor.Redact(destination), Open: open, Reason: reason,
				})
			},
		})
	}
	return r.secrets[i], r.clients[i], nil
}

func (r *resources) readSecrets(i int) (map[string]string, error) {
	values, err := deploy.ReadSecrets(r.opt.Config, i, r.opt.Getenv)
	for _, value := range values {
		r.opt.Redactor.Add(value)
	}
	return values, err
}

// reloadSecrets leaves a plugin its current secrets if a new one is unreadable or invalid.
func (r *resources) reloadSecrets() (failed error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, secrets := range r.secrets {
		values, err := r.readSecrets(i)
		if err == nil {
			err = r.checkPushSecrets(i, values)
		}
		if err == nil {
			secrets.Replace(values)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// checkPushSecrets repeats the start-up checks of plugin i with other secrets, if it is a push plugin.
func (r *resources) checkPushSecrets(i int, values map[string]string) error {
	p := &r.opt.Config.Plugins[i]
	if p.Push == nil {
		return nil
	}
	o := p.PushOptions()
	o.Secrets = guest.NewSecrets(values)
	if _, err := push.New(o); err != nil {
		return r.opt.Config.Refuse(fmt.Errorf("plugin %s: %w", p.Name, err), "plugins", i, "push")
	}
	return nil
}

func (r *resources) closeBreakers() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.clients {
		c.CloseBreakers()
	}
}

// pushPlugins returns the push plugins of the config file.
func (r *resources) pushPlugins() (all []host.PluginConfig, err error) {
	f := r.opt.Config
	for i := range f.Plugins {
		p := &f.Plugins[i]
		if p.Push == nil {
			continue
		}
		o := p.PushOptions()
		if o.Secrets, o.Client, err = r.open(i); err != nil {
			return nil, err
		}
		runner, err := push.New(o)
		if err != nil {
			return nil, f.Refuse(err, "plugins", i, "push")
		}
		all = append(all, deploy.Activation(p, runner))
	}
	return all, nil
}

func (r *resources) circuitChanged(c broker.CircuitChange) {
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

// Peek implements broker.Peeker.
func (r *resources) Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error) {
	if b := r.broker.Load(); b != nil {
		return b.Peek(ctx, path, from, limit)
	}
	return nil, broker.ErrUnreachable.With("peek %s: not connected yet", path)
}

// Retained implements broker.Retainer.
func (r *resources) Retained(ctx context.Context, handle string) ([]broker.RetainedMessage, error) {
	if b := r.broker.Load(); b != nil {
		return b.Retained(ctx, handle)
	}
	return nil, broker.ErrUnreachable.With("read conversation %s: not connected yet", handle)
}
