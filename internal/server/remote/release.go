package remote

import (
	"context"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/config/hostsettings"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/caller"
)

// Project is what a release needs of the caller's config file.
type Project struct {
	Release     api.ReleaseRequest
	Settings    hostsettings.Report
	Definitions broker.Definitions
	// WithServices has the same queues with the defaults for one that a service of another file uses, which not every caller may know.
	WithServices []broker.QueueSettings
}

// ProjectPlan is the plan of a release, unless hosts lack something.
type ProjectPlan struct {
	Release      api.Release
	Apply        api.ApplyPlan // only if definitions change
	Lacking      [][]string    // see hostsettings.Lacking
	LackingHosts string
}

// PlanRelease shows the role deploy names and no values, and only of its own plugins and their hosts.
func (l local) PlanRelease(ctx context.Context, p Project) (plan ProjectPlan, err error) {
	if plan.Release, err = l.Admin.PlanRelease(ctx, p.Release); err != nil {
		return ProjectPlan{}, err
	}
	b, isManager := inclient.Store(l.Client()), mayManageAll(ctx) == nil
	stored, err := b.HostSettings(ctx)
	hosts := hostsettings.Decode(stored)
	var mayKnow func(plugin string) bool
	if !isManager {
		mayKnow = func(plugin string) bool { return caller.Principal(ctx).CheckDeploy(plugin) == nil }
		hosts = slices.DeleteFunc(hosts, func(h hostsettings.Report) bool {
			return !slices.ContainsFunc(plan.Release.Plugins, func(d api.Deployed) bool {
				return slices.ContainsFunc(d.Hosts, func(v api.HostVersion) bool { return v.Host == h.Host })
			})
		})
	}
	hostsettings.Narrow(p.Settings, hosts, mayKnow)
	plan.Lacking, plan.LackingHosts = hostsettings.Lacking(p.Settings, hosts)
	if err != nil || plan.Lacking != nil {
		return plan, err
	}
	if i := slices.IndexFunc(plan.Release.Plugins, func(d api.Deployed) bool { return len(d.Hosts) == 0 }); i >= 0 {
		return plan, broker.ErrInvalid.With("no running host has plugin %s, so none can try it; start or reload the hosts with this file", plan.Release.Plugins[i].Plugin)
	}
	plan.Release.Warnings = hostsettings.Pending(p.Settings, hosts)
	known, err := b.Defined(ctx)
	if err != nil {
		return plan, err
	}
	for i, q := range p.WithServices[:min(len(p.WithServices), len(p.Definitions.Queues))] {
		if known.HasService(q.Name) {
			p.Definitions.Queues[i] = q
		}
	}
	if isManager {
		plan.Release.Warnings = append(plan.Release.Warnings, l.unlisted(ctx, p.Definitions)...)
	}
	p.Definitions.Origin.Prune = false // it would list what the caller has not named
	changes, err := b.Apply(ctx, p.Definitions, true)
	var names []string
	for _, c := range changes {
		if c.Action != model.ActionNone && c.Action != model.ActionKeep {
			plan.Release.Definitions, names = append(plan.Release.Definitions, api.Change(c)), append(names, c.Kind+" "+c.Name)
			plan.Apply.Definitions = p.Definitions
		}
	}
	switch {
	case isManager || broker.KindOf(err) == broker.ErrorUnavailable:
	case err != nil: // it may quote stored values
		return ProjectPlan{}, broker.ErrForbidden.With("the definitions of this file cannot be applied; a token with the role manage sees why")
	case names != nil:
		return ProjectPlan{}, broker.ErrForbidden.With("this release changes %s, which needs the role manage; use such a token, or run parley apply first", strings.Join(names, ", "))
	}
	return plan, err
}

// unlisted describes the definitions that have left the file. Its errors are the plan's to report.
func (l local) unlisted(ctx context.Context, defs broker.Definitions) (warnings []string) {
	defs.Origin.Prune = true
	changes, _ := l.PreviewApply(ctx, defs)
	for _, c := range changes {
		if c.Action == model.ActionRemove {
			warnings = append(warnings, c.Kind+" "+c.Name+" has left the file, but stays in force; remove it with parley apply --prune")
		}
	}
	return warnings
}
