package deploy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/plugin/templates"
	"parley/internal/system/sleep"
)

// A lost wake-up is found by polling. The rate is fixed, so that idle plugins cost no more when there are many.
const (
	idlePollInterval  = host.DefaultPollInterval
	idleQueuesPerPoll = 500
)

const reportedWaits = 200 // the longest

// demand finds out which of the templates' plugins have work. One that is not loaded is nothing but a name in the catalog.
type demand struct {
	served    atomic.Pointer[servedTemplates] // nil: none
	suspects  *changeSet                      // may have work
	recruited *changeSet                      // have work that the hosts before this one have left waiting
	announced *changeSet                      // their deployments have changed
}

type servedTemplates struct {
	*templates.Host
	templates.Set
}

// ServeTemplates has the Manager load the plugins of set on demand. Call it before Run, and after each reload. It is part of Parley's implementation:
// use package server.
func (mgr *Manager) ServeTemplates(h *templates.Host, set templates.Set) {
	mgr.demand.served.Store(&servedTemplates{h, set})
	mgr.demand.suspects.add("")
	sleep.Wake(mgr.changes.ready) // so that those of a changed template are unloaded at once
}

// templateFor returns the template that this host has for a plugin's name, or nil.
func (d *demand) templateFor(name string) *templates.Template {
	if served := d.served.Load(); served != nil && !strings.Contains(name, "/") { // that would be a dead-letter queue
		return served.For(name)
	}
	return nil
}

// watchDemand passes on the plugins that have work and are not loaded, until ctx ends.
func (mgr *Manager) watchDemand(ctx context.Context) {
	d := &mgr.demand
	served := d.served.Load()
	if served == nil {
		return
	}
	loads := served.Placement.Loads(ctx, d.recruited.add)
	var listener sync.WaitGroup
	defer listener.Wait()
	listener.Go(func() {
		_ = served.Waker.Wakes(ctx, func(queue string) { // it returns only when ctx ends
			if queue == "" || d.templateFor(queue) != nil && loads.Woken(queue) {
				d.suspects.add(queue)
			}
		})
	})
	poll := time.NewTicker(idlePollInterval)
	defer poll.Stop()
	for polledUpTo := ""; ; {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
			polledUpTo = d.suspectNext(ctx, polledUpTo)
		case <-d.announced.ready:
			for name := range d.announced.take() {
				_ = mgr.offer(ctx, name, false) // a deploy that waits announces it again
				d.suspects.add(name)
			}
		case <-d.suspects.ready:
			mgr.sweepOrRetry(ctx, d.suspects, loads.Polled)
		case <-d.recruited.ready:
			mgr.sweepOrRetry(ctx, d.recruited, func(string) bool { return true })
		}
	}
}

func (mgr *Manager) sweepOrRetry(ctx context.Context, set *changeSet, mayLoad func(plugin string) bool) {
	suspects := set.take()
	if err := mgr.sweepSuspects(ctx, suspects, mayLoad); err != nil && ctx.Err() == nil {
		mgr.Log.Warn("failed to poll the queues of idle plugins; retrying", slog.Any("error", err))
		time.AfterFunc(followBackoff, func() {
			for name := range suspects {
				mgr.demand.suspects.add(name)
			}
		})
	}
}

// offer passes a plugin on to follow if it has work, or a version that no host has started and this one should try. So a deploy learns at once whether
// that starts.
func (mgr *Manager) offer(ctx context.Context, name string, hasWork bool) error {
	d, err := mgr.store.Deployment(ctx, name)
	stable, _ := d.Version(d.Digest)
	onTrial, _ := d.Version(d.OnTrial())
	if err != nil || !isLoadable(&d) || !hasWork && !stable.Unstarted && !onTrial.Unstarted {
		return err
	}
	if !hasWork && !mgr.demand.served.Load().Placement.Proves(ctx, name) {
		return nil
	}
	return mgr.inFollow(ctx, func() { mgr.want(ctx, d, hasWork) })
}

// allPlugins does not call Redis for a host without templates.
func (d *demand) allPlugins(ctx context.Context) ([]string, error) {
	if served := d.served.Load(); len(served.Set) > 0 {
		return served.Plugins(ctx)
	}
	return nil, nil
}

// suspectNext adds the next plugins after a name, and returns the last of them, or "" at the end.
func (d *demand) suspectNext(ctx context.Context, after string) string {
	names, _ := d.allPlugins(ctx) // the heartbeat warns of an outage
	first, _ := slices.BinarySearch(names, after)
	names = names[first:]
	for i, name := range names {
		if i == idleQueuesPerPoll {
			return name
		}
		d.suspects.add(name)
	}
	return ""
}

// sweepSuspects checks the queues of some plugins; "" stands for all. Afterwards the next message to an empty one sends a wake-up.
func (mgr *Manager) sweepSuspects(ctx context.Context, suspects map[string]bool, mayLoad func(plugin string) bool) (failed error) {
	d, names := &mgr.demand, slices.Collect(maps.Keys(suspects))
	if suspects[""] {
		all, err := d.allPlugins(ctx)
		names, failed = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all, names)))), err
	}
	mgr.mu.Lock()
	names = slices.DeleteFunc(names, func(name string) bool { return mgr.queues[name] != nil || d.templateFor(name) == nil })
	mgr.mu.Unlock()
	for some := range slices.Chunk(names, idleQueuesPerPoll) {
		withWork, err := d.served.Load().Sweeper.Sweep(ctx, some)
		for _, name := range withWork {
			if mayLoad(name) {
				failed = cmp.Or(failed, mgr.offer(ctx, name, true))
			}
		}
		if err != nil && (model.Unanswered(err) || !errors.Is(err, broker.ErrUnknownEntity)) { // such a queue has just been deleted, or is being created
			failed = err
		}
	}
	return failed
}

// onDemand is what a template's plugin has besides. It is filled in when the plugin is admitted.
type onDemand struct {
	template *templates.Template
	stamp    string
	close    func()
}

func isLoadable(d *model.Deployment) bool { return d.Own != nil && !d.Own.Deleting && d.Digest != "" }

// want queues a template's plugin, unless the host has it.
func (mgr *Manager) want(ctx context.Context, d model.Deployment, hasWork bool) {
	v := mgr.queues[d.Plugin]
	if v != nil && v.onDemand != nil {
		mgr.step(ctx, v, life.Wanted{HasWork: hasWork})
	} else if v == nil {
		v = mgr.newPlugin(d.Plugin, d.Plugin)
		v.onDemand, v.registered = &onDemand{}, true
		mgr.step(ctx, v, life.Wanted{HasWork: hasWork})
		mgr.deliver(ctx, v, d)
		mgr.mu.Lock()
		defer mgr.mu.Unlock()
		mgr.track(v)
	}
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
	v.activation.Database, v.activation.Gate = resources.Database, &stampCheck{mgr: mgr, plugin: v.name, stamp: d.Own.Stamp}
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
	mgr.demand.served.Load().Placement.SetLoaded(v.name, true)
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
		mgr.step(ctx, v, life.Observed{
			IsRunning: m.Running > 0, IsGathering: m.IsGathering, HasBacklog: m.Waiting > 0, IsDrained: m.Paused && m.Readers == 0, Units: m.Units, Denials: m.LimitReached,
		})
		if !v.onDemand.template.Equal(mgr.demand.templateFor(v.name)) {
			mgr.step(ctx, v, life.Dismissed{})
		}
	}
}

// noteLackOfRoom names the plugins that wait for memory, since no heartbeat has them yet.
func (mgr *Manager) noteLackOfRoom(now time.Time) {
	var names []string
	for _, v := range mgr.plugins {
		if len(names) < reportedWaits && mgr.queue.AwaitsRoom(now, &v.life) {
			names = append(names, v.name)
		}
	}
	if served := mgr.demand.served.Load(); served != nil {
		served.AwaitRoom.Store(&names)
		served.Placement.SetFull(len(names) > 0)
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
	mgr.demand.served.Load().Placement.SetLoaded(v.name, false)
	if v.host != nil { // a wake-up may have come while it was leaving
		mgr.demand.suspects.add(v.name)
	}
	mgr.free(ctx, v)
}
