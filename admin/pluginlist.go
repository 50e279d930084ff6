package admin

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// Plugins returns the plugins that a host serves or that were deployed, by name. A scope covers a plugin whose queues it all covers.
func (a *Admin) Plugins(ctx context.Context) ([]api.Plugin, error) {
	page, err := a.SearchPlugins(ctx, api.PluginQuery{})
	return page.Plugins, err
}

// SearchPlugins returns a page of what Plugins returns.
func (a *Admin) SearchPlugins(ctx context.Context, query api.PluginQuery) (api.PluginPage, error) {
	if err := mayList(ctx); err != nil && !onlyDeploys(ctx) {
		return api.PluginPage{}, err
	}
	if query.Limit < 0 {
		return api.PluginPage{}, broker.ErrInvalid.With("the limit must not be negative, got %d", query.Limit)
	}
	entries, next, err := a.pluginEntries(ctx, query)
	if err != nil {
		return api.PluginPage{}, err
	}
	plugins, err := a.describePlugins(ctx, entries)
	return api.PluginPage{Plugins: plugins, Next: next}, err
}

// ChoosePlugins is SearchPlugins for another order than by name. choose gets the names that contain search, sorted, and returns those to read.
func (a *Admin) ChoosePlugins(ctx context.Context, search string, choose func(names []string) []string) ([]api.Plugin, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	entries, err := a.chosenEntries(ctx, api.PluginQuery{Search: search}, choose)
	if err != nil {
		return nil, err
	}
	return a.describePlugins(ctx, entries)
}

func (a *Admin) describePlugins(ctx context.Context, entries []pluginEntry) ([]api.Plugin, error) {
	queues, err := a.broker.QueueNames(ctx)
	if err != nil {
		return nil, err
	}
	plugins := make([]api.Plugin, len(entries))
	for i := range entries {
		if plugins[i], err = a.describePlugin(ctx, &entries[i].Deployment, entries[i].hosts, queues); err != nil {
			return nil, err
		}
	}
	return plugins, nil
}

func (a *Admin) describePlugin(ctx context.Context, d *model.Deployment, hosts pluginHosts, queues []string) (api.Plugin, error) {
	trial, err := a.trialOf(ctx, d)
	v, _ := d.Version(d.Digest)
	p := api.Plugin{
		Plugin: d.Plugin, SHA256: d.Digest, Deployed: api.Time(v.DeployedAt()), Client: v.Client, Versions: len(d.History), Hosts: hosts.versions(), Trial: trial,
		Error: hosts.fault(queues),
	}
	if p.Error != "" && onlyDeploys(ctx) && (d.Own == nil || d.Digest != "") { // it can quote a handler's error
		p.Error = "a host cannot handle its messages; a token with the role read shows why"
	}
	if d.Own != nil {
		template, _ := a.broker.TemplatePlugins().TemplateFor(d.Plugin)
		p.Template, p.Plan = template.Name, d.Own.Plan
		if len(hosts) == 0 {
			p.Error = "no live host has its template, so its messages wait"
		}
	}
	return p, err
}
