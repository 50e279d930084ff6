package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/text/english"
)

// unloadWait is how long a deletion waits for the attempts of a template's plugin to end.
const unloadWait = 2 * time.Minute

// PlanDeletePlugin says what DeletePlugin would destroy, and what it would leave.
func (a *Admin) PlanDeletePlugin(ctx context.Context, plugin string) (api.PluginDeletion, error) {
	d, err := a.deletable(ctx, plugin)
	if err != nil {
		return api.PluginDeletion{}, err
	}
	plan := api.PluginDeletion{Plugin: plugin, OfTemplate: d.Own != nil, Destroys: []string{english.Plural(len(d.History), "version")}}
	const inTokens = "its name in tokens, and the tokens that name nothing else"
	if d.Own == nil {
		plan.Destroys = append(plan.Destroys, inTokens)
		plan.Remains = []string{"its queue", "its logs, statistics and usage, until they expire", "the modules that workflows hold"}
		return plan, nil
	}
	q, err := a.broker.Queue(ctx, plugin)
	if err != nil && !errors.Is(err, broker.ErrUnknownEntity) {
		return api.PluginDeletion{}, err
	}
	plan.Destroys = append(plan.Destroys,
		english.Plural(len(d.Own.Config), "config value")+" and "+english.Plural(len(d.Own.Secrets), "secret"),
		fmt.Sprintf("its queue, with %s and all its dead letters, jobs and state", english.Plural(q.Counts.Total-q.Counts.Locked, "message")),
		"its logs, failures, statistics and bulk actions", inTokens)
	plan.Remains = []string{
		"what it has sent to other queues or written to a database",
		"a module that another plugin has deployed too, and an earlier one against which that is compressed",
		"its name in the namespace's events, traffic history and list of removed definitions",
		fmt.Sprintf("its usage, for %d days, to which a later plugin of its name adds", model.UsageDays),
		"exported traces and logs, and each host's cache of modules until that expires",
		"webhooks that name it and tokens with a pattern that matches it, which a later plugin of its name gets",
		"sends to it that other queues could not deliver, as their transfer dead letters",
		"the ids that it has used in other queues, which can suppress those of a later plugin of its name until they expire",
	}
	if q.Counts.Locked > 0 {
		plan.Destroys = append(plan.Destroys, "of "+english.Plural(q.Counts.Locked, "message")+" in flight, those whose attempts do not commit first")
	}
	return plan, nil
}

// DeletePlugin removes the deployed versions of a plugin that no live host runs. Modules that workflows hold or other plugins use stay.
//
// A template's plugin is deleted while hosts run, with its queue, values and logs. If that is interrupted, the plugin stays stopped until the call is repeated.
func (a *Admin) DeletePlugin(ctx context.Context, plugin string) error {
	was, err := a.deletable(ctx, plugin)
	if err != nil {
		return err
	}
	if was.Own == nil {
		return a.broker.DeleteDeployment(ctx, was)
	}
	if err := a.stopForDeletion(ctx, was); err != nil {
		return err
	}
	created := a.broker.TemplatePlugins()
	if err := cmp.Or(created.ReleaseVersions(ctx, plugin), a.forgetBulkActions(ctx, plugin)); err != nil {
		return err
	}
	if err := a.broker.Activity().Forget(ctx, plugin, append(activity.AttemptLogs(plugin), activity.OutputLog(plugin))); err != nil {
		return err
	}
	if was, err = a.broker.Deployment(ctx, plugin); err != nil || was.Own == nil || !was.Own.Deleting { // another call may have been quicker
		return err
	}
	return created.Remove(context.WithoutCancel(ctx), was, true) // it may revoke the caller's own token
}

// forgetBulkActions deletes those that a token for a later queue of the name could read. One that is running stops.
func (a *Admin) forgetBulkActions(ctx context.Context, queue string) error {
	records, err := a.bulkRecords(WithPrincipal(ctx, api.Principal{Role: api.RoleRead, Scopes: []string{queue}}))
	return cmp.Or(err, a.broker.BulkState().Forget(ctx, slices.Collect(maps.Keys(records))))
}

// deletable authorizes a deletion, and rejects what would stop it halfway.
func (a *Admin) deletable(ctx context.Context, plugin string) (d model.Deployment, err error) {
	if err := mayManage(ctx, plugin); err != nil {
		return d, err
	}
	if d, err = a.broker.Deployment(ctx, plugin); err != nil {
		return d, err
	}
	if d.Own != nil {
		return d, a.broker.TemplatePlugins().CheckRemoval(ctx, plugin)
	}
	if _, matches := a.broker.TemplatePlugins().TemplateFor(plugin); matches && d.Revision == 0 {
		return d, broker.ErrUnknownEntity.With("there is no plugin %s", plugin)
	}
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return d, err
	}
	hosts, err := a.hostsOfPlugin(ctx, plugin)
	if err != nil {
		return d, err
	}
	if len(hosts) > 0 {
		return d, broker.ErrInUse.With("host %s runs plugin %s; remove the plugin from the config of every host first", hosts[0].name, plugin)
	}
	return a.deployment(ctx, plugin)
}

// stopForDeletion returns when no host has the plugin loaded, so that none can log for it or run it on a later queue of its name.
func (a *Admin) stopForDeletion(ctx context.Context, was model.Deployment) error {
	var err error
	if !was.Own.Deleting {
		_, err = a.changeDeployment(ctx, was, func(d model.Deployment) (model.Deployment, error) {
			d.Own = new(*d.Own)
			d.Own.Deleting = true
			return d, nil
		})
	}
	if err != nil {
		return err
	}
	_, late, err := a.awaitHosts(ctx, hostWait{
		plugin: was.Plugin, timeout: unloadWait, late: "host %s has not unloaded it %s",
		check: func(h *pluginHost) (bool, string) { return h.isIdle, "" },
	})
	if late != "" {
		return broker.ErrInUse.With("plugin %s is stopped but not deleted, since %s; repeat the command", was.Plugin, late)
	}
	return err
}
