package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
	"parley/internal/text/near"
)

// Plugin returns the statistics, hosts, limits, grants, HTTP destinations and recent failures of a plugin. It never contains a secret's value.
func (a *Admin) Plugin(ctx context.Context, req api.PluginRequest) (api.PluginDetail, error) {
	if err := a.mayReadPlugin(ctx, req.Plugin); err != nil {
		return api.PluginDetail{}, err
	}
	resolution, err := resolutionFor(cmp.Or(req.Span, 15*time.Minute))
	if err != nil {
		return api.PluginDetail{}, err
	}
	history, err := activity.ReadHistory(ctx, a.broker.Activity(), req.Plugin, resolution, principal(ctx).InScope)
	if err == nil && len(history.Queues) == 0 {
		err = a.checkPluginExists(ctx, req.Plugin)
	}
	if err != nil {
		return api.PluginDetail{}, err
	}
	entry, err := a.pluginEntry(ctx, req.Plugin)
	if err != nil {
		return api.PluginDetail{}, err
	}
	defined, err := a.broker.QueueNames(ctx)
	if err != nil {
		return api.PluginDetail{}, err
	}
	hosts := entry.hosts
	monitors := convert.All(hosts, func(h *pluginHost) model.MonitorReport { return h.MonitorReport })
	d, queues := history.Detail(monitors), history.Queues
	d.Plugin, d.Hosts = req.Plugin, []api.PluginHost{}
	if d.Values, err = a.valuesOf(ctx, &entry.Deployment); err != nil {
		return api.PluginDetail{}, err
	}
	for i, version := range hosts.versions() {
		h := &hosts[i]
		d.Hosts = append(d.Hosts, api.PluginHost{
			HostVersion: version, Queue: h.Queue, Workers: h.Slots, MaxWorkers: h.MaxReaders, Running: h.Running,
			Instances: h.Instances, Memory: h.InstanceMemory, Error: h.fault(defined),
		})
		if h.Warning != "" && d.Warnings == nil {
			d.Warnings = []string{h.Warning}
		}
		d.Capabilities, queues = append(d.Capabilities, splitLines(h.Capabilities)...), append(queues, h.Queue)
	}
	d.Capabilities = sortedSet(d.Capabilities)
	if d.Values != nil {
		if q, err := a.broker.Queue(ctx, req.Plugin); err == nil && !q.Status.CanReceive() {
			d.Warnings = append(d.Warnings, "it is paused, since its queue is "+string(q.Status)+"; "+english.Command("queue enable %s", req.Plugin)+" resumes it")
		}
	}
	differences, err := a.pluginDifferences(ctx, req.Plugin, hosts)
	if err != nil {
		return d, err
	}
	d.Warnings = append(d.Warnings, differences...)
	d.Failures, err = a.recentFailures(ctx, req.Plugin, queues)
	return d, err
}

// resolutionFor returns the points of the finest resolution that covers span.
func resolutionFor(span time.Duration) (model.HistoryResolution, error) {
	for _, r := range model.HistoryResolutions() {
		if span > 0 && span <= time.Duration(r.Points)*r.Step {
			r.Points = int((span + r.Step - 1) / r.Step)
			return r, nil
		}
	}
	return model.HistoryResolution{}, broker.ErrInvalid.With("traffic history covers at most 24 hours, got %v", span)
}

// checkPluginExists returns broker.ErrUnknownEntity unless a plugin is served, was deployed, or has left a log.
func (a *Admin) checkPluginExists(ctx context.Context, plugin string) error {
	logged := false
	err := a.broker.Activity().Scan(ctx, activity.OutputLog(plugin), "", func(model.ActivityEntry) bool {
		logged = true
		return false
	})
	if err != nil || logged {
		return err
	}
	if d, err := a.broker.Deployment(ctx, plugin); err != nil || d.Revision > 0 {
		return err
	}
	plugins, err := a.Plugins(ctx)
	names := convert.All(plugins, func(p *api.Plugin) string { return p.Plugin })
	if err != nil || slices.Contains(names, plugin) {
		return err
	}
	return broker.ErrUnknownEntity.With("no host serves a plugin %q, and none was deployed; %s", plugin, near.Hint(plugin, names, "see the list of plugins"))
}
