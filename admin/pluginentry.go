package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/config/hostsettings"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
	"parley/internal/text/english"
)

// pluginEntry is a plugin of either kind as lists, history, memory and health show it. One that only runs its source has an empty deployment.
// A host reports a template's plugin only while it has it loaded; for the others, its template says what it would report.
type pluginEntry struct {
	model.Deployment
	hosts pluginHosts
}

// runs returns the digest of the stable version that hosts run, or would run for a message. That is not the deployed one if all reject it.
func (e *pluginEntry) runs() string { return e.hosts.effective(e.Deployment).Digest }

// queue returns the name of the plugin's queue, or "" if only a host could tell, and none serves it.
func (e *pluginEntry) queue() string {
	if len(e.hosts) > 0 {
		return broker.ParsePath(e.hosts[0].Queue).Entity
	}
	if e.Own != nil {
		return e.Plugin
	}
	return ""
}

// pluginEntry returns one plugin, whether it exists or not.
func (a *Admin) pluginEntry(ctx context.Context, name string) (pluginEntry, error) {
	hosts, hostsErr := a.reportingHosts(ctx, name)
	d, deploymentErr := a.broker.Deployment(ctx, name)
	entries, err := a.entriesOf(ctx, []model.Deployment{d}, map[string]pluginHosts{name: hosts})
	return entries[0], cmp.Or(hostsErr, deploymentErr, err)
}

// pluginEntries returns a page of the plugins that the principal may see. Of templates' plugins it reads no others.
func (a *Admin) pluginEntries(ctx context.Context, query api.PluginQuery) (entries []pluginEntry, next string, err error) {
	entries, err = a.chosenEntries(ctx, query, func(names []string) []string {
		if query.Limit > 0 && len(names) > query.Limit {
			names, next = names[:query.Limit], names[query.Limit-1]
		}
		return names
	})
	return entries, next, err
}

// chosenEntries passes the sorted names that match a query to choose, and returns the plugins that this returns, in its order.
func (a *Admin) chosenEntries(ctx context.Context, query api.PluginQuery, choose func(names []string) []string) ([]pluginEntry, error) {
	created := a.broker.TemplatePlugins()
	served, hostsErr := a.hostsByPlugin(ctx)
	ofFiles, deploymentsErr := a.broker.Deployments(ctx)
	names, namesErr := created.Names(ctx)
	inScope, scopeErr := a.pluginScope(ctx)
	if err := cmp.Or(hostsErr, deploymentsErr, namesErr, scopeErr); err != nil {
		return nil, err
	}
	byName := map[string]model.Deployment{}
	for name := range served {
		if served[name].areOfAFile() {
			byName[name] = model.Deployment{Plugin: name}
		}
	}
	for _, d := range ofFiles {
		byName[d.Plugin] = d
	}
	search := strings.ToLower(query.Search)
	names = slices.DeleteFunc(slices.AppendSeq(names, maps.Keys(byName)), func(name string) bool {
		return name <= query.After || query.Name != "" && name != query.Name || !strings.Contains(strings.ToLower(name), search) || !inScope(name)
	})
	slices.Sort(names)
	names = slices.DeleteFunc(choose(slices.Compact(names)), func(name string) bool { return !inScope(name) })
	ofTemplates, err := created.Deployments(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, d := range ofTemplates {
		byName[d.Plugin] = d
	}
	var found []model.Deployment
	for _, name := range names {
		if d, exists := byName[name]; exists { // or else it has just been deleted
			found = append(found, d)
		}
	}
	return a.entriesOf(ctx, found, served)
}

// entriesOf gives deployments their hosts. served has those that report each plugin.
func (a *Admin) entriesOf(ctx context.Context, deployments []model.Deployment, served map[string]pluginHosts) (entries []pluginEntry, err error) {
	reports := sync.OnceValues(func() ([]hostsettings.Report, error) { return a.hostReports(ctx) })
	for _, d := range deployments {
		hosts, failed := served[d.Plugin].withIdle(&d, reports)
		entries, err = append(entries, pluginEntry{d, hosts.withForgottenRejections(&d)}), cmp.Or(err, failed)
	}
	return entries, err
}

// areOfAFile reports whether a host has the plugin from its config file.
func (hosts pluginHosts) areOfAFile() bool {
	return slices.ContainsFunc(hosts, func(h pluginHost) bool { return h.Stamp == "" })
}

func (a *Admin) hostReports(ctx context.Context) ([]hostsettings.Report, error) {
	stored, err := a.broker.HostSettings(ctx)
	return hostsettings.Decode(stored), err
}

// hostsByPluginWith is hostsByPlugin, with the idle hosts of one template's plugin. That has the name of its queue.
func (a *Admin) hostsByPluginWith(ctx context.Context, name string) (map[string]pluginHosts, error) {
	all, err := a.hostsByPlugin(ctx)
	if err != nil || all[name].areOfAFile() {
		return all, err
	}
	hosts, err := a.hostsOfPlugin(ctx, name)
	if len(hosts) > 0 {
		all[name] = hosts
	}
	return all, err
}

// withIdle adds to the hosts of a template's plugin those that would load it. Such a host counts as running a version that any host has started.
func (hosts pluginHosts) withIdle(d *model.Deployment, readReports func() ([]hostsettings.Report, error)) (pluginHosts, error) {
	if d.Own == nil {
		return hosts, nil
	}
	reports, err := readReports()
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
		plan, hasPlan := t.Plans[d.Own.Plan]
		if hasPlan {
			t.MaxReaders, t.Limits = plan.MaxReaders, plan.Limits
		}
		m := model.MonitorReport{
			Queue: d.Plugin, Plugin: d.Plugin, Digest: ifStarted(d.Digest), OnTrial: ifStarted(d.OnTrial()), Stamp: d.Own.Stamp,
			State: string(host.Inactive), MaxReaders: t.MaxReaders, MemoryLimit: t.Limits.Memory, Limits: t.Limits,
			Capabilities: strings.ReplaceAll(strings.Join(t.Capabilities, "\n"), ":"+t.Name, ":"+d.Plugin),
		}
		switch {
		case d.Own.Deleting:
			m.Paused, m.Recess = true, "its deletion is unfinished; run "+english.Command("plugin delete %s", d.Plugin)
		case d.Digest == "":
			m.Paused, m.Recess = true, "it waits for its first deploy"
		case d.Own.Plan != "" && !hasPlan:
			m.Paused, m.Recess = true, "its plan "+d.Own.Plan+" is not in the host's config file; add it to the template's plans"
		case t.LacksRoom:
			m.WaitsFor = bottleneck.Memory
		}
		hosts = append(hosts, pluginHost{name: t.Host, isIdle: true, MonitorReport: m})
	}
	slices.SortFunc(hosts, func(a, b pluginHost) int { return strings.Compare(a.name, b.name) })
	return hosts, err
}

// withForgottenRejections counts a version that no host has started as rejected by the idle hosts. Some try each new version at once, and forget
// the result when they unload the plugin. A deploy that waits for that try must not use this.
func (hosts pluginHosts) withForgottenRejections(d *model.Deployment) pluginHosts {
	for _, digest := range []string{d.Canary.Digest, d.Digest} {
		v, _ := d.Version(digest)
		for i := range hosts {
			if h := &hosts[i]; h.isIdle && v.Unstarted {
				h.Digest, h.Refused, h.Refusal = withoutUnstarted(*d).Digest, digest, "it was rejected, or has not been tried yet; deploy it again to find out"
			}
		}
	}
	return hosts
}

// addIdleMonitors adds to hosts a monitor for each of these queues that belongs to a template's plugin which they would load.
func (a *Admin) addIdleMonitors(ctx context.Context, hosts []model.HostReport, queues []string) error {
	deployments, readErr := a.broker.TemplatePlugins().Deployments(ctx, queues)
	entries, err := a.entriesOf(ctx, deployments, byPlugin(hosts))
	for i := range entries {
		for _, idle := range entries[i].hosts {
			if at := slices.IndexFunc(hosts, func(h model.HostReport) bool { return h.Name == idle.name }); idle.isIdle && at >= 0 {
				hosts[at].Monitors = append(hosts[at].Monitors, idle.MonitorReport)
			}
		}
	}
	return cmp.Or(readErr, err)
}
