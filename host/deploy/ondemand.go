package deploy

import (
	"context"
	"log/slog"

	"parley/broker"
	"parley/host"
	"parley/host/deploy/internal/life"
	"parley/host/guest"
	"parley/internal/templates"
)

// onDemand is what a template's plugin has besides. It is filled in when the plugin is admitted.
type onDemand struct {
	template *templates.Template
	stamp    string
	close    func()
}

func isLoadable(d *broker.Deployment) bool { return d.Own != nil && !d.Own.Deleting && d.Digest != "" }

// want queues a template's plugin, unless the host has it.
func (mgr *Manager) want(ctx context.Context, d broker.Deployment, hasWork bool) {
	v := mgr.queues[d.Plugin]
	if v != nil {
		if v.onDemand != nil {
			mgr.step(ctx, v, life.Wanted{HasWork: hasWork})
		}
		return
	}
	v = mgr.newPlugin(d.Plugin, d.Plugin)
	v.onDemand, v.registered = &onDemand{}, true
	mgr.step(ctx, v, life.Wanted{HasWork: hasWork})
	mgr.deliver(ctx, v, d)
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	mgr.track(v)
}

// admit describes a queued plugin and gives it to the host. It returns the event that follows.
func (mgr *Manager) admit(ctx context.Context, v *pluginState) (life.Event, error) {
	d, err := mgr.store.Deployment(ctx, v.name)
	template := mgr.demand.templateFor(v.name)
	if err != nil || template == nil || !isLoadable(&d) {
		return life.Dismissed{}, err
	}
	f, secrets, unreadable := template.Plugin(d.Plugin, d.Own)
	resources := mgr.demand.served.Load().Open(&f.Plugins[0], secrets)
	mgr.deliver(ctx, v, d)
	mgr.mu.Lock()
	*v.onDemand = onDemand{template: template, stamp: d.Own.Stamp, close: resources.Close}
	mgr.describe(v, f, 0, resources.Provide)
	granted := v.options
	v.activation.Database = resources.Database
	v.options = func(module []byte, _ func(string, ...any)) (guest.Options, error) {
		if unreadable != nil {
			return guest.Options{}, unreadable
		}
		o, err := granted(module, mgr.Log.Debug) // it would warn at every load
		o.DenialRemedy = templateRemedy(template, v.name)
		return o, withOwnValuesHint(err, v.name)
	}
	mgr.mu.Unlock()
	if _, err := mgr.host.ReplacePlugins(nil, []host.PluginConfig{v.hostConfig()}); err != nil { // the embedding program has given the queue a runner
		mgr.Log.Error("cannot load a template's plugin", slog.String("plugin", v.name), slog.Any("error", err))
		return life.Dismissed{}, nil
	}
	// Follow reads the deployment again before the first attempt. So a change either is seen then, or finds the plugin in this heartbeat and waits.
	v.host = mgr.host
	v.host.Heartbeat(ctx)
	return life.Admitted{}, nil
}

// observe tells the loaded plugins of templates whether they have had work, and dismisses those whose template has changed.
func (mgr *Manager) observe(ctx context.Context) {
	for _, m := range mgr.host.Monitors() {
		v := mgr.queues[m.Queue]
		if v == nil || v.onDemand == nil || v.host == nil {
			continue
		}
		mgr.step(ctx, v, life.Observed{IsRunning: m.Running > 0, HasBacklog: m.Waiting > 0, IsDrained: m.Paused && m.Readers == 0, Units: m.Units, Denials: m.LimitReached})
		if !v.onDemand.template.Equal(mgr.demand.templateFor(v.name)) {
			mgr.step(ctx, v, life.Dismissed{})
		}
	}
}

// unload forgets a plugin that has no reader.
func (mgr *Manager) unload(ctx context.Context, v *pluginState) {
	mgr.demand.served.Load().FlushLogs(ctx, v.name) // once the heartbeat lacks it, it can be deleted, and a successor must not get them
	mgr.mu.Lock()
	if v.host != nil {
		_, _ = v.host.ReplacePlugins([]string{v.queue}, nil) // cannot fail: the host has the queue
	}
	mgr.untrack(v)
	mgr.mu.Unlock()
	if v.host != nil { // a wake-up may have come while it was leaving
		mgr.demand.suspects.add(v.name)
	}
	mgr.free(ctx, v)
}
