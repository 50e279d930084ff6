package admin

import (
	"context"
	"errors"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	canary "parley/internal/plugin/rollout"
	"parley/internal/text/near"
	"parley/internal/workflow"
)

// pluginScope returns the test of whether the principal may see a plugin. One of a config file that no host serves is outside every scope.
func (a *Admin) pluginScope(ctx context.Context) (func(plugin string) bool, error) {
	p := principal(ctx)
	if onlyDeploys(ctx) {
		return func(plugin string) bool { return p.CheckDeploy(plugin) == nil }, nil
	}
	if p.Unscoped() {
		return func(string) bool { return true }, nil
	}
	created := a.broker.TemplatePlugins()
	if err := created.Refresh(ctx); err != nil {
		return nil, err
	}
	hosts, err := a.broker.ListHosts(ctx)
	served, foreign := map[string]bool{}, map[string]bool{}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			served[m.Plugin], foreign[m.Plugin] = true, foreign[m.Plugin] || !p.InScope(m.Queue)
		}
	}
	return func(plugin string) bool {
		return served[plugin] && !foreign[plugin] || created.Has(plugin) && p.InScope(plugin)
	}, err
}

func (a *Admin) mayReadPlugin(ctx context.Context, plugin string) error {
	if err := mayList(ctx); err != nil {
		return err
	}
	inScope, err := a.pluginScope(ctx)
	if err != nil || inScope(plugin) {
		return err
	}
	if _, matches := a.broker.TemplatePlugins().TemplateFor(plugin); matches && principal(ctx).InScope(plugin) {
		return broker.ErrUnknownEntity.With("no template has created a plugin %q", plugin)
	}
	return mayRead(ctx, wholeNamespace)
}

// mayReadVersions also admits the role deploy, which mayReadPlugin keeps from logs and failures.
func (a *Admin) mayReadVersions(ctx context.Context, plugin string) error {
	if onlyDeploys(ctx) {
		return mayDeploy(ctx, plugin)
	}
	return a.mayReadPlugin(ctx, plugin)
}

// pluginsToSuggest removes the names that a hint must not show to the principal.
func pluginsToSuggest(ctx context.Context, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return onlyDeploys(ctx) && mayDeploy(ctx, name) != nil })
}

// PluginVersions returns the stored versions of a plugin, most recently deployed first, and then those that only workflows hold.
func (a *Admin) PluginVersions(ctx context.Context, plugin string) ([]api.PluginVersion, error) {
	if err := a.mayReadVersions(ctx, plugin); err != nil {
		return nil, err
	}
	held, err := a.broker.HeldVersions(ctx)
	if err != nil {
		return nil, err
	}
	held = slices.DeleteFunc(held, func(v model.HeldVersion) bool { return v.Plugin != plugin })
	d, err := a.deployment(ctx, plugin)
	if err != nil && (len(held) == 0 || !errors.Is(err, broker.ErrUnknownEntity)) {
		return nil, err
	}
	entry, err := a.pluginEntry(ctx, plugin)
	if err != nil {
		return nil, err
	}
	hosts := entry.hosts
	d.Digest = entry.runs()
	versions := make([]api.PluginVersion, len(d.History))
	for i := range d.History {
		versions[i] = convert.PluginVersion(&d, &d.History[i])
		if hosts.allReject(versions[i].SHA256) {
			versions[i].Status = api.RolloutRefused
		}
	}
	return withHeldVersions(versions, held, hosts), nil
}

// PluginTrial returns the results of a plugin's canary or shadow, or of the canary that was aborted last. Without one it returns broker.ErrNoTrial.
func (a *Admin) PluginTrial(ctx context.Context, plugin string) (api.Trial, error) {
	if err := a.mayReadVersions(ctx, plugin); err != nil {
		return api.Trial{}, err
	}
	d, err := a.deployment(ctx, plugin)
	if err != nil {
		return api.Trial{}, err
	}
	trial, err := a.trialOf(ctx, &d)
	if err != nil {
		return api.Trial{}, err
	}
	if trial == nil {
		return api.Trial{}, broker.ErrNoTrial.With("plugin %s has no canary and no shadow", plugin)
	}
	hosts, err := a.hostsOfPlugin(ctx, plugin)
	if hosts.allReject(d.OnTrial()) {
		trial.Status = api.RolloutRefused
	}
	return *trial, err
}

// trialOf returns nil if d has no trial and no aborted canary.
func (a *Admin) trialOf(ctx context.Context, d *model.Deployment) (*api.Trial, error) {
	if d.OnTrial() == "" {
		if d.GivenUp == nil {
			return nil, nil
		}
		trial := convert.Trial(d, &model.Trial{Canary: d.GivenUp.Canary, Current: d.GivenUp.Current})
		held, err := a.broker.HeldVersions(ctx)
		trial.Warnings = strandedJobWarnings(d, held)
		return trial, err
	}
	counts, err := a.trialCounts(ctx, d)
	if err != nil {
		return nil, err
	}
	if onlyDeploys(ctx) {
		counts.Differences = nil // their names are made of keys in bodies and state
	}
	trial := convert.Trial(d, &counts)
	trial.Objection = canary.Objection(&counts)
	return trial, nil
}

func (a *Admin) trialCounts(ctx context.Context, d *model.Deployment) (model.Trial, error) {
	counts, err := a.broker.Trial(ctx, d.Plugin, d.Trial)
	workflow.ForgetRepairedService(ctx, a.broker, &counts, d.Canary.Digest)
	return counts, err
}

// deployment returns the deployment of a plugin, or broker.ErrUnknownEntity if it was never deployed.
func (a *Admin) deployment(ctx context.Context, plugin string) (model.Deployment, error) {
	d, err := a.broker.Deployment(ctx, plugin)
	if err != nil || d.Revision > 0 {
		return d, err
	}
	if _, isOfTemplate := a.broker.TemplatePlugins().TemplateFor(plugin); isOfTemplate {
		return d, broker.ErrUnknownEntity.With("plugin %q was never deployed, or has been deleted", plugin)
	}
	all, err := a.broker.Deployments(ctx)
	if err != nil {
		return d, err
	}
	names := convert.All(all, func(other *model.Deployment) string { return other.Plugin })
	return d, broker.ErrUnknownEntity.With("plugin %q was never deployed; %s", plugin, near.Hint(plugin, pluginsToSuggest(ctx, names), "its hosts run the source in their config files"))
}

// StoredModule is a version of a plugin as it is stored in Redis.
type StoredModule struct {
	Code       []byte
	Source     string
	Signatures []broker.ModuleSignature
}

// PluginModule returns the stored version of a plugin whose SHA-256 starts with prefix, or with "" the deployed one.
func (a *Admin) PluginModule(ctx context.Context, plugin, prefix string) (StoredModule, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return StoredModule{}, err
	}
	d, err := a.deployment(ctx, plugin)
	if err == nil && prefix != "" {
		d, err = d.RollBack(prefix)
	}
	if err != nil {
		return StoredModule{}, err
	}
	v, _ := d.Version(d.Digest)
	code, err := a.broker.Module(ctx, d.Digest)
	return StoredModule{code, v.From, v.Signatures}, err
}
