package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/caller"
	"parley/internal/english"
)

// templateOf returns the template of a plugin that one has created or would create, and the plugin's deployment. For any other plugin the
// template has no name.
func (a *Admin) templateOf(ctx context.Context, plugin string) (t broker.PluginTemplate, d broker.Deployment, err error) {
	created := a.broker.TemplatePlugins()
	if d, err = a.broker.Deployment(ctx, plugin); err != nil || d.Revision > 0 && d.Own == nil {
		return t, d, err
	}
	if err = created.Refresh(ctx); err != nil {
		return t, d, err
	}
	t, found := created.TemplateFor(plugin)
	switch {
	case d.Own != nil && d.Own.Deleting:
		return t, d, errDeleting(plugin)
	case d.Own != nil && !found:
		return t, d, broker.ErrUnknownEntity.With("the template of plugin %s was removed; add it to plugin_templates again, and apply the config file", plugin)
	case !found || d.Own != nil:
		return t, d, nil
	}
	if hosts, err := a.hostsOfPlugin(ctx, plugin); err != nil || slices.ContainsFunc(hosts, func(h pluginHost) bool { return h.Stamp == "" }) {
		return broker.PluginTemplate{}, d, err // an entry of another config file has the name
	}
	if err = created.CheckNew(plugin); errors.Is(err, broker.ErrDeployedMeanwhile) {
		err = nil
	} else if errors.Is(err, broker.ErrQuota) {
		err = caller.OwnLimit{Err: err}
	}
	return t, d, err
}

func errDeleting(plugin string) error {
	return broker.ErrInUse.With("plugin %s is being deleted; finish that with %s", plugin, english.Command("plugin delete %s", plugin))
}

// changeOrCreate is changeDeployment for a template's plugin, which may not exist yet. It reports whether this call has created it.
func (a *Admin) changeOrCreate(ctx context.Context, was broker.Deployment, change func(broker.Deployment) (broker.Deployment, error)) (to broker.Deployment, isNew bool, err error) {
	created := a.broker.TemplatePlugins()
	if was.Own == nil || !created.Has(was.Plugin) { // an earlier release may have deleted its queue
		to = was
		to.Own = cmp.Or(was.Own, &broker.OwnValues{Stamp: rand.Text()})
		if to, err = change(to); err != nil {
			return was, false, err
		}
		lost := created.Create(ctx, was, to)
		if !errors.Is(lost, broker.ErrDeployedMeanwhile) {
			return to, lost == nil && was.Own == nil, lost
		}
		if was, err = a.broker.Deployment(ctx, was.Plugin); err != nil || was.Own == nil {
			return was, false, cmp.Or(err, lost)
		}
	}
	to, err = a.changeDeployment(ctx, was, change)
	return to, false, err
}

// storeOfTemplate is store for a template's plugin.
func (d *rollout) storeOfTemplate(ctx context.Context, current broker.Deployment) (before string, err error) {
	change := func(current broker.Deployment) (broker.Deployment, error) {
		if current.Digest != d.version.Digest {
			current = withoutUnstarted(d.hosts.effective(current)) // idle hosts have forgotten their rejection
		}
		before = current.Digest
		return d.withinModuleBytes(ctx, current.Deploy(d.version))
	}
	if _, err = change(current); err != nil {
		return "", err
	}
	if _, err = d.broker.StoreModule(ctx, d.req.Module); err != nil {
		return "", err
	}
	_, d.hasCreated, err = d.changeOrCreate(ctx, current, change)
	return before, err
}

// withinModuleBytes drops the oldest versions of a template's plugin until the rest fit. Those that run or that workflows need stay, and the one that a
// rollback returns to.
func (d *rollout) withinModuleBytes(ctx context.Context, to broker.Deployment) (broker.Deployment, error) {
	if d.template.Name == "" {
		return to, nil
	}
	sizes := map[string]int{}
	current, _ := to.Version(to.Digest)
	needed := []string{to.Digest, to.OnTrial(), current.Before}
	if d.template.Queue.Jobs.On() && len(to.History) > 1 {
		held, err := d.broker.HeldVersions(ctx)
		if err != nil {
			return to, err
		}
		for _, v := range held {
			if v.Plugin == to.Plugin && v.Jobs > 0 {
				sizes[v.Digest], needed = v.Bytes, append(needed, v.Digest)
			}
		}
	}
	for _, v := range to.History {
		sizes[v.Digest] = v.Bytes
	}
	total := 0
	for _, bytes := range sizes {
		total += bytes
	}
	to.History = slices.Clone(to.History)
	for i := len(to.History) - 1; i >= 0 && total > d.template.ModuleBytes; i-- {
		if v := to.History[i]; !slices.Contains(needed, v.Digest) {
			total, to.History = total-v.Bytes, slices.Delete(to.History, i, i+1)
		}
	}
	if total > d.template.ModuleBytes {
		return to, caller.OwnLimit{Err: broker.ErrQuota.With("plugin %s would store %s of modules: this one, and those that a rollback or unfinished workflows need. "+
			"Its template allows %s; make the module smaller, or raise module_bytes", to.Plugin, english.Bytes(int64(total)), english.Bytes(int64(d.template.ModuleBytes)))}
	}
	return to, nil
}

// settleFirstDeploy removes the plugin that this deploy has created, if no host can run it and nothing else has reached it.
func (d *rollout) settleFirstDeploy(ctx context.Context, result *api.Rollout) error {
	now, err := d.broker.Deployment(ctx, d.req.Plugin)
	switch {
	case err != nil:
		return err
	case now.Own == nil:
		return broker.ErrDeployedMeanwhile.With("plugin %s was deleted, or another first deploy of it was rejected", d.req.Plugin)
	case len(result.Deployed.Hosts) == 0:
		result.Warnings = append(result.Warnings, fmt.Sprintf("no live host has the template %q, so nothing has tried or runs this version", d.template.Name))
	}
	isUntouched := len(now.History) == 1 && now.History[0].Unstarted && len(now.Own.Config)+len(now.Own.Secrets) == 0
	if !d.hasCreated || result.Deployed.Status != api.RolloutRefused || !isUntouched {
		return nil
	}
	switch err := d.broker.TemplatePlugins().Remove(ctx, now, false); {
	case errors.Is(err, broker.ErrQueueInUse), errors.Is(err, broker.ErrInUse), errors.Is(err, broker.ErrDeployedMeanwhile):
		result.Incomplete += "; the plugin stays, because it is already in use"
	case err != nil:
		return fmt.Errorf("%s; and removing the new plugin failed: %w", result.Incomplete, err)
	default:
		result.Incomplete += "; the plugin was not created"
	}
	return nil
}
