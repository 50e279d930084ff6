package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/runner/native"
	"parley/internal/text/usertext"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// JobWithSteps is Job with the timeline of a workflow. The job's own sender may not see that, because the results of steps are internal.
func (a *Admin) JobWithSteps(ctx context.Context, ref api.JobRef) (api.Job, error) {
	if err := mayRead(ctx, ref.Queue); err != nil {
		return api.Job{}, err
	}
	return a.findJob(ctx, ref, true)
}

// SignalJob is [client.Client.SignalJob]. It needs the role operate, or the role send for a job that the principal started.
func (a *Admin) SignalJob(ctx context.Context, ref api.JobRef, signal api.Signal) (api.Job, error) {
	job, err := a.jobFor(ctx, api.PermissionOperate, ref)
	if err != nil {
		return api.Job{}, err
	}
	return a.client.SignalJob(ctx, job.JobRef, signal)
}

// ForceCancelJob is [client.Client.ForceCancelJob]. It needs the role manage, also for the job's own sender.
func (a *Admin) ForceCancelJob(ctx context.Context, ref api.JobRef) (api.Job, error) {
	if err := mayManage(ctx, ref.Queue); err != nil {
		return api.Job{}, err
	}
	return a.client.ForceCancelJob(ctx, ref)
}

// SupplyStepResult retries a workflow that is parked because the result of a step could not be stored. That step gets result, which is JSON, and does
// not run again. It needs the role manage. If the step's SQL or messages were rolled back, it fails with broker.ErrJobStatus and names them.
func (a *Admin) SupplyStepResult(ctx context.Context, ref api.JobRef, result []byte) (api.Job, error) {
	return a.supplyStepResult(ctx, ref, result, false)
}

// ForceStepResult is SupplyStepResult for a caller who accepts that the workflow goes on without what the step has rolled back.
func (a *Admin) ForceStepResult(ctx context.Context, ref api.JobRef, result []byte) (api.Job, error) {
	return a.supplyStepResult(ctx, ref, result, true)
}

func (a *Admin) supplyStepResult(ctx context.Context, ref api.JobRef, result []byte, acceptsLoss bool) (api.Job, error) {
	if err := mayManage(ctx, ref.Queue); err != nil {
		return api.Job{}, err
	}
	result = bytes.TrimSpace(usertext.TrimMark(result))
	if !json.Valid(result) || !utf8.Valid(result) {
		return api.Job{}, broker.ErrInvalid.With(`the result must be JSON in UTF-8, such as null, "ch_17" with its quotes, or {"id": "ch_17"}`)
	}
	job, err := a.client.Job(ctx, ref)
	if err != nil {
		return api.Job{}, err
	}
	var history *journal.Journal
	var step int
	if journal.Exists(job.Stored) {
		if history, err = journal.Read(ctx, a.broker, job.Queue, job.ID, job.UID); err != nil {
			return api.Job{}, err
		}
		step = workflow.StepWithoutResult(history, job.Stored)
	}
	if job.Parent != nil && job.Status == broker.JobFailed && !job.Stored.DeadLettered {
		return api.Job{}, broker.ErrJobStatus.With("job %q takes no result, since its parent %q has been told that it failed; "+
			"only a child that was started with awaitRetry waits for an operator", job.ID, job.Parent.ID)
	}
	if step == 0 || job.Cancelling {
		return api.Job{}, broker.ErrJobStatus.With("job %q takes no result: only a workflow does that is parked with %s at a step, and is not being cancelled",
			job.ID, model.ReasonInvalidResult)
	}
	if err := a.broker.CheckEffect(ctx, nil, &model.Effect{Kind: model.EffectJobResult, Queue: job.Queue, Value: result}); err != nil {
		return api.Job{}, err // no confirmation would help
	}
	loss, isCertain := journal.StepResultLoss(&job)
	if isCertain && !acceptsLoss {
		return api.Job{}, broker.ErrJobStatus.With("a result for job %q %s; fix the step and retry the job, or confirm with --yes "+
			"(over HTTP force=true, in Go ForceStepResult)", job.ID, loss)
	}
	warnings := a.retryWarnings(ctx, job.Queue, job.Stored)
	if loss != "" {
		warnings = append(warnings, "the result "+loss)
	}
	if err := a.broker.SupplyStepResult(ctx, job.Queue, job.Stored, history.Key(step), result); err != nil {
		return api.Job{}, err
	}
	job, err = a.client.Job(ctx, job.JobRef)
	job.Warnings = append(job.Warnings, warnings...)
	return job, err
}

// UpgradeJobs replays the unfinished workflows of a queue on the version that its hosts run, and moves those that pass. A workflow moves
// only together with its parent and children on the queue. It calls report for each one that is pinned to another version. The replay runs here, with
// no step, and without the hosts' config and secrets. cacheDir is for compiled code.
func (a *Admin) UpgradeJobs(ctx context.Context, req api.UpgradeRequest, cacheDir string, report func(api.JobUpgrade) error) error {
	return local{a}.UpgradeJobsWith(ctx, req, func(module []byte) (guest.Options, error) {
		_, options, err := a.loadUnconfigured(ctx, &api.ReplayRequest{Plugin: req.Queue, Module: module})
		options.CacheDir = cacheDir
		return options, err
	}, report)
}

func (a local) UpgradeJobsWith(ctx context.Context, req api.UpgradeRequest, optionsFor func(module []byte) (guest.Options, error), report func(api.JobUpgrade) error) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	if req.Module != nil && !req.DryRun {
		return broker.ErrInvalid.With("jobs can move only to the deployed version; deploy the module first, or make a dry run")
	}
	if _, err := a.broker.ReportJobs(ctx, req.Queue, nil); err != nil { // only checks that it is a job queue
		return err
	}
	module := req.Module
	if module == nil {
		var err error
		if module, err = a.holdRunningVersion(ctx, req.Queue); err != nil {
			return err
		}
	}
	options, err := optionsFor(module)
	if err != nil {
		return err
	}
	plugin, err := guest.Load(ctx, module, options)
	if err != nil {
		return err
	}
	defer func() { _ = plugin.Close(context.WithoutCancel(ctx)) }() // nothing runs in it
	upgrade := treeUpgrade{admin: a.Admin, req: &req, target: a.moveTarget(req.Queue, plugin), report: report, visited: map[string]bool{}}
	if req.Recover {
		if upgrade.withdrawn, err = a.withdrawnVersions(ctx, req.Queue); err != nil {
			return err
		}
	}
	return a.eachWorkflow(ctx, req, func(job *broker.Job) error { return upgrade.visit(ctx, job) })
}

// holdRunningVersion returns the module that the hosts of a queue run, and renews its hold for the jobs that will move to it.
func (a *Admin) holdRunningVersion(ctx context.Context, queue string) ([]byte, error) {
	served, err := a.hostsByPluginWith(ctx, queue)
	if err != nil {
		return nil, err
	}
	for name, hosts := range served {
		digest := hosts[0].Digest
		switch {
		case hosts[0].Queue != queue:
			continue
		case digest == native.Digest:
			return nil, broker.ErrInvalid.With("queue %q has a native handler, whose workflows always run its current code", queue)
		case !hosts.allRun(digest):
			return nil, broker.ErrDeployedMeanwhile.With("the hosts of plugin %s run different versions; upgrade the jobs when its rollout has ended", name)
		}
		if err := a.holdOnceStored(ctx, name, queue, digest); err != nil {
			return nil, err
		}
		return a.broker.Module(ctx, digest)
	}
	return nil, broker.ErrUnknownEntity.With("no host runs a plugin on queue %q; start one, so that there is a version to move to", queue)
}

// holdOnceStored waits as a deploy does, because a starting host stores the module of its config file only after compiling it.
func (a *Admin) holdOnceStored(ctx context.Context, plugin, queue, digest string) error {
	hold := func() error {
		version, err := a.knownVersion(ctx, plugin, digest)
		if err != nil {
			return err
		}
		return a.broker.HoldVersion(ctx, model.HeldVersion{DeployedVersion: version, Plugin: plugin, Queue: queue})
	}
	isStored := func(*pluginHost) (bool, string) { return !errors.Is(hold(), broker.ErrUnknownModule), "" }
	hasStarted := func(h *pluginHost) (bool, string) {
		stored, _ := isStored(h)
		return stored || !h.Paused || h.Recess != "", ""
	}
	for _, wait := range []hostWait{{plugin: plugin, timeout: longestStart, check: hasStarted}, {plugin: plugin, timeout: extendableWait, check: isStored}} {
		if _, _, err := a.awaitHosts(ctx, wait); err != nil {
			return err
		}
	}
	return hold()
}

// knownVersion returns the details and signatures of a version, which a hold must not lose.
func (a *Admin) knownVersion(ctx context.Context, plugin, digest string) (model.DeployedVersion, error) {
	d, err := a.broker.Deployment(ctx, plugin)
	if version, deployed := d.Version(digest); deployed || err != nil {
		return version, err
	}
	held, err := a.broker.HeldVersions(ctx)
	if i := slices.IndexFunc(held, func(v model.HeldVersion) bool { return v.Digest == digest }); i >= 0 {
		return held[i].DeployedVersion, nil
	}
	return model.DeployedVersion{Digest: digest}, err
}

// eachWorkflow visits the unfinished workflows that req names, once each.
func (a *Admin) eachWorkflow(ctx context.Context, req api.UpgradeRequest, visit func(*broker.Job) error) error {
	if req.ID != "" {
		job, err := a.broker.Job(ctx, req.Queue, req.ID, "")
		switch {
		case err != nil:
			return err
		case !workflow.IsUnfinished(&job) && !hasParentOn(req.Queue, &job):
			return broker.ErrJobStatus.With("job %q is %s, and only a workflow that has begun and not ended has a version", job.ID, job.Status)
		}
		return visit(&job)
	}
	for cursor := ""; ; { // of all statuses at once, so that none slips from one list to another
		page, err := a.broker.ListJobs(ctx, req.Queue, "", cursor, model.MaxJobPage)
		for i := 0; err == nil && i < len(page.Jobs); i++ {
			if workflow.IsUnfinished(&page.Jobs[i]) {
				err = visit(&page.Jobs[i])
			}
		}
		if cursor = page.Next; err != nil || cursor == "" {
			return err
		}
	}
}

// withHeldVersions counts the jobs of each version of a plugin, and adds the versions that only workflows keep.
func withHeldVersions(versions []api.PluginVersion, held []model.HeldVersion, hosts pluginHosts) []api.PluginVersion {
	for _, h := range held {
		i := slices.IndexFunc(versions, func(v api.PluginVersion) bool { return v.SHA256 == h.Digest })
		if runs := hosts.allRun(h.Digest); i < 0 && (runs || h.Jobs > 0) {
			version := convert.PluginVersion(&model.Deployment{Plugin: h.Plugin, Digest: h.Digest}, &h.DeployedVersion)
			if i = len(versions); !runs {
				version.Status = "held"
			}
			versions = append(versions, version)
		}
		if i >= 0 {
			versions[i].Jobs += h.Jobs
		}
	}
	return versions
}
