package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// maxReleasePlugins bounds the script that switches them.
const maxReleasePlugins = 500

// releaseID is a time by the broker's clock, so that ids sort by age and do not repeat after Redis has lost writes.
func releaseID(t time.Time) string { return t.UTC().Format("20060102-150405.000") }

// PlanRelease says which plugins a release would change, and which hosts have each. A plugin without Before runs no version.
func (a *Admin) PlanRelease(ctx context.Context, req api.ReleaseRequest) (api.Release, error) {
	entries, err := a.releaseEntries(ctx, namesOf(req.Plugins))
	plan := api.Release{Status: api.RolloutPlanned, Plugins: []api.Deployed{}}
	for i, e := range entries {
		p := req.Plugins[i]
		err = cmp.Or(err, e.checkReleasable(p.SHA256))
		plan.Plugins = append(plan.Plugins, e.changeTo(p.SHA256, api.RolloutPlanned))
	}
	return plan, err
}

// SwitchRelease promotes the versions of all plugins in one step, and waits for the hosts. It changes nothing if any cannot be promoted, or if
// one that should stay runs another version. It ends the trials of those that stay.
func (a *Admin) SwitchRelease(ctx context.Context, req api.ReleaseRequest) (api.Release, error) {
	var ended []string
	before, after, err := a.changeTogether(ctx, namesOf(req.Plugins), func(entries []pluginEntry, changed map[string]model.Deployment) error {
		now, err := a.broker.BulkState().Now(ctx)
		if err != nil {
			return err
		}
		var switched []*model.DeployedVersion
		ended = nil
		for i := range entries {
			e, p := &entries[i], &req.Plugins[i]
			if err := e.checkReleasable(p.SHA256); err != nil {
				return err
			}
			switch {
			case e.stable() != p.SHA256:
				if changed[e.Plugin], err = a.released(ctx, e, p); err != nil {
					return err
				}
				switched = append(switched, &changed[e.Plugin].History[0])
			case e.OnTrial() != "": // as after a revert: the file no longer has that version
				changed[e.Plugin], _ = e.RollBack("") // it only ends the trial
				ended = append(ended, "ended the trial of version "+model.ShortDigest(e.OnTrial())+" of plugin "+e.Plugin+", which the file does not have")
			}
		}
		for _, v := range switched {
			v.Release, v.ReleaseSize = releaseID(now), len(switched)
		}
		if req.DryRun {
			clear(changed)
		}
		return nil
	})
	if err != nil || req.DryRun {
		return api.Release{}, err
	}
	return a.awaitRelease(ctx, api.Release{ID: latestRelease(after), Warnings: ended}, before, after, api.RolloutDeployed, req.Wait)
}

// released returns the deployment with p as its stable version, at the front of a history of its own.
func (a *Admin) released(ctx context.Context, e *pluginEntry, p *api.ReleasePlugin) (model.Deployment, error) {
	if refusals := e.hosts.refusals(p.SHA256); len(refusals) > 0 {
		return e.Deployment, conflict{errors.New("host " + refusals[0].Host + " rejects the new version of plugin " + e.Plugin + ": " + refusals[0].Refusal)}
	}
	if e.OnTrial() == p.SHA256 {
		to, err := e.Promote()
		return to, cmp.Or(err, a.checkCanary(ctx, &e.Deployment))
	}
	if p.First == nil || p.First.Plugin != e.Plugin || e.stable() != "" || len(e.hosts) == 0 {
		return e.Deployment, broker.ErrDeployedMeanwhile.With("version %s of plugin %s neither runs nor is on trial any more", model.ShortDigest(p.SHA256), e.Plugin)
	}
	first, _, err := a.newRollout(ctx, *p.First, nil)
	if err != nil {
		return e.Deployment, err
	}
	_, err = a.broker.StoreModule(ctx, p.First.Module)
	return e.hosts.effective(e.Deployment).Deploy(first.version), err
}

func namesOf(plugins []api.ReleasePlugin) []string {
	return convert.All(plugins, func(p *api.ReleasePlugin) string { return p.Plugin })
}

// releaseEntries reads the plugins of a release. The principal needs even those that stay, since it learns their versions.
func (a *Admin) releaseEntries(ctx context.Context, plugins []string) (entries []pluginEntry, err error) {
	if len(plugins) == 0 {
		return nil, mayManage(ctx, wholeNamespace)
	}
	for _, name := range plugins {
		if err := mayDeploy(ctx, name); err != nil {
			return nil, err
		}
	}
	if len(plugins) > maxReleasePlugins || len(sortedSet(slices.Clone(plugins))) < len(plugins) {
		return nil, broker.ErrInvalid.With("a release takes up to %d plugins, each once; split the config file", maxReleasePlugins)
	}
	for _, name := range plugins {
		e, err := a.pluginEntry(ctx, name)
		if err == nil && (e.Own != nil || len(e.hosts) > 0 && !e.hosts.areOfAFile()) {
			err = broker.ErrInvalid.With("plugin %s belongs to a template, and a release has only those of a config file; use parley plugin deploy", name)
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// stable is the deployed version, or else the hosts' source. It is "" if no host could start a first version.
func (e *pluginEntry) stable() string {
	switch running := e.hosts.running(); {
	case e.Digest == "" && len(running) > 0:
		return running[0].Digest
	case e.runs() == "":
		return ""
	}
	return e.Digest
}

// checkReleasable rejects a plugin that another pipeline is changing, or whose hosts would try nothing beside a version that they do not run.
func (e *pluginEntry) checkReleasable(digest string) error {
	switch {
	case hasOtherTimedTrial(&e.Deployment, digest):
		return broker.ErrDeployedMeanwhile.With("another deploy has version %s of plugin %s on trial until %s; wait for it, or end it with parley rollback",
			model.ShortDigest(e.OnTrial()), e.Plugin, e.TrialDeadline.Format(time.RFC3339))
	case e.Digest == "" && e.stable() != "" && !e.hosts.running().allRun(e.stable()):
		return conflict{errors.New("the hosts run different sources of plugin " + e.Plugin + "; give them the same, or use parley plugin deploy")}
	case e.stable() != digest && e.stable() != "" && e.hosts.allReject(e.Digest):
		return conflict{errors.New("every host rejects the deployed version of plugin " + e.Plugin + rollbackAdvice(e.Plugin))}
	}
	return nil
}

func hasOtherTimedTrial(d *model.Deployment, digest string) bool {
	return !d.TrialDeadline.IsZero() && d.OnTrial() != digest
}

// changeTo describes a change of the stable version, which has that status if it is one.
func (e *pluginEntry) changeTo(digest, status string) api.Deployed {
	if e.stable() == digest {
		status = api.RolloutUnchanged
	}
	return api.Deployed{Plugin: e.Plugin, SHA256: digest, Before: e.stable(), Status: status, Hosts: e.hosts.versions(), Added: []string{}, Dropped: []string{}}
}

// changeTogether stores in one step what decide puts into changed, and decides again if any of the plugins has changed meanwhile. before is what
// it read first.
func (a *Admin) changeTogether(ctx context.Context, plugins []string, decide func(entries []pluginEntry, changed map[string]model.Deployment) error) (before, after []pluginEntry, err error) {
	for {
		changed := map[string]model.Deployment{}
		if after, err = a.releaseEntries(ctx, plugins); err == nil {
			err = decide(after, changed)
		}
		if before == nil {
			before = slices.Clone(after)
		}
		if err != nil || len(changed) == 0 {
			return before, after, err
		}
		var read []model.Deployment
		for i, e := range after {
			read = append(read, e.Deployment)
			if to, isChanged := changed[e.Plugin]; isChanged {
				changed[e.Plugin] = a.withRefusal(ctx, to, e.Digest)
				after[i] = pluginEntry{Deployment: to}
			}
		}
		if err = a.broker.ChangeDeployments(ctx, read, changed); !errors.Is(err, broker.ErrDeployedMeanwhile) {
			return before, after, err
		}
	}
}

// latestRelease returns the id of the latest release of which a version is deployed, or "".
func latestRelease(entries []pluginEntry) (id string) {
	for _, e := range entries {
		v, _ := e.Version(e.Digest)
		id = max(id, v.Release)
	}
	return id
}

// awaitRelease waits for the hosts of all plugins, and completes the result. status is that of a change.
func (a *Admin) awaitRelease(ctx context.Context, r api.Release, before, after []pluginEntry, status string, wait time.Duration) (_ api.Release, err error) {
	r.Status, r.Plugins = cmp.Or(r.Status, api.RolloutUnchanged), []api.Deployed{}
	var incomplete []string
	for i, e := range before {
		result, failed := a.awaitDeployed(ctx, e.changeTo(after[i].stable(), status), wait, nil)
		if result.Deployed.Status != api.RolloutUnchanged {
			r.Status = status
		}
		if result.Incomplete != "" {
			incomplete = append(incomplete, strings.TrimSuffix(result.Incomplete, rollbackAdvice(e.Plugin)))
		}
		r.Plugins, r.Warnings, err = append(r.Plugins, *result.Deployed), append(r.Warnings, result.Warnings...), cmp.Or(err, failed)
	}
	if incomplete != nil && r.Status == api.RolloutDeployed {
		incomplete = append(incomplete, "all plugins have switched in Redis, and parley rollback takes that back")
	}
	r.Incomplete = strings.Join(incomplete, "; ")
	return r, err
}
