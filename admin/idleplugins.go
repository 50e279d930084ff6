package admin

import (
	"context"
	"slices"
	"strings"

	"parley/broker"
	"parley/host"
	"parley/internal/english"
	"parley/internal/hostsettings"
)

// A host reports a template's plugin only while it has it loaded. For the others, its template says what it would report.

func (a *Admin) hostReports(ctx context.Context) ([]hostsettings.Report, error) {
	stored, err := a.broker.HostSettings(ctx)
	return hostsettings.Decode(stored), err
}

// hostsByPluginWith is hostsByPlugin, with the idle hosts of one template's plugin. That has the name of its queue.
func (a *Admin) hostsByPluginWith(ctx context.Context, name string) (map[string]pluginHosts, error) {
	all, err := a.hostsByPlugin(ctx)
	if isOfAFile := len(all[name]) > 0 && all[name][0].Stamp == ""; err != nil || isOfAFile {
		return all, err
	}
	d, err := a.broker.Deployment(ctx, name)
	if err != nil || d.Own == nil {
		return all, err
	}
	reports, err := a.hostReports(ctx)
	if hosts := all[name].withIdle(&d, reports); len(hosts) > 0 {
		all[name] = hosts
	}
	return all, err
}

// withIdle adds to the hosts of a template's plugin those that would load it. Such a host counts as running a version that any host has started.
func (hosts pluginHosts) withIdle(d *broker.Deployment, reports []hostsettings.Report) pluginHosts {
	if d.Own == nil {
		return hosts
	}
	for i := range hosts {
		if h := &hosts[i]; h.Stamp != d.Own.Stamp { // it is about to try again, with other values
			h.isOutdated, h.Refused, h.Refusal, h.Recess = true, "", "", ""
		}
	}
	ifStarted := func(digest string) string {
		if v, _ := d.Version(digest); v.Unstarted {
			return ""
		}
		return digest
	}
	for _, t := range hostsettings.TemplatesFor(reports, d.Plugin) {
		if slices.ContainsFunc(hosts, func(h pluginHost) bool { return h.name == t.Host }) {
			continue
		}
		m := broker.MonitorReport{
			Queue: d.Plugin, Plugin: d.Plugin, Digest: ifStarted(d.Digest), OnTrial: ifStarted(d.OnTrial()), Stamp: d.Own.Stamp,
			State: string(host.Inactive), MaxReaders: t.MaxReaders, MemoryLimit: t.Limits.Memory, Limits: t.Limits,
			Capabilities: strings.ReplaceAll(strings.Join(t.Capabilities, "\n"), ":"+t.Name, ":"+d.Plugin),
		}
		switch {
		case d.Own.Deleting:
			m.Paused, m.Recess = true, "its deletion is unfinished; run "+english.Command("plugin delete %s", d.Plugin)
		case d.Digest == "":
			m.Paused, m.Recess = true, "it waits for its first deploy"
		}
		hosts = append(hosts, pluginHost{name: t.Host, isIdle: true, MonitorReport: m})
	}
	slices.SortFunc(hosts, func(a, b pluginHost) int { return strings.Compare(a.name, b.name) })
	return hosts
}

// asShown has idle hosts reject a version that no host has started, since they have forgotten why. A deploy that waits for them must not see that.
func (hosts pluginHosts) asShown(d *broker.Deployment) pluginHosts {
	for _, digest := range []string{d.Canary.Digest, d.Digest} {
		v, _ := d.Version(digest)
		for i := range hosts {
			if h := &hosts[i]; h.isIdle && v.Unstarted {
				h.Digest, h.Refused, h.Refusal = withoutUnstarted(*d).Digest, digest, "no host has started this version; deploy it again to see why"
			}
		}
	}
	return hosts
}

// addIdleMonitors adds to hosts a monitor for each of these queues that belongs to a template's plugin which they would load.
func (a *Admin) addIdleMonitors(ctx context.Context, hosts []broker.HostReport, queues []string) error {
	created := a.broker.TemplatePlugins()
	if queues = slices.DeleteFunc(slices.Clone(queues), func(name string) bool { return !created.Has(name) }); len(queues) == 0 {
		return nil
	}
	reports, err := a.hostReports(ctx)
	if err != nil {
		return err
	}
	deployments, err := created.Deployments(ctx, queues)
	loaded := byPlugin(hosts)
	for i := range deployments {
		d := &deployments[i]
		for _, idle := range loaded[d.Plugin].withIdle(d, reports).asShown(d) {
			if at := slices.IndexFunc(hosts, func(h broker.HostReport) bool { return h.Name == idle.name }); idle.isIdle && at >= 0 {
				hosts[at].Monitors = append(hosts[at].Monitors, idle.MonitorReport)
			}
		}
	}
	return err
}
