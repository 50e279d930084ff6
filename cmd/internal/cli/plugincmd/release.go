package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/rollout"
	"parley/internal/server/remote"
	"parley/internal/text/english"
)

// releaseRun is one run of parley deploy.
type releaseRun struct {
	canaryRun
	g      commands
	flags  *deployFlags
	file   *config.File
	dryRun bool

	modules []api.DeployRequest // sorted by plugin, so that of two releases the one that stages first goes on
	req     api.ReleaseRequest  // in the same order
	applied bool                // the definitions may have changed
	staged  []int               // the modules that may be on trial
}

func (r *releaseRun) say(line string) {
	if !r.g.Settings.JSON() {
		_ = term.Printf(r.out.Stderr, "%s\n", line) // it is only advice
	}
}

// step prints what begins. The caller ends the progress.
func (r *releaseRun) step(what string) *term.Progress {
	r.say(what)
	return r.out.LoggedProgress(what)
}

func (r *releaseRun) run(cmd *cobra.Command) error {
	ctx := cmd.Context()
	if err := r.build(ctx); err != nil {
		return err
	}
	plan, err := r.plan(ctx)
	if err != nil || r.dryRun {
		return r.g.printRelease(cmd, &plan.Release, err)
	}
	result := plan.Release
	if err = r.prepare(ctx, &plan); err == nil && r.flags.trial.isCanary && !r.enabled && slices.ContainsFunc(result.Plugins, isChange) {
		for _, i := range r.staged {
			result.Plugins[i].Status = api.TrialCanary
		}
		result.Status = api.TrialCanary
		return r.g.printRelease(cmd, &result, nil)
	}
	if err == nil {
		waiting := r.step("Switching all plugins")
		result, err = r.admin.SwitchRelease(ctx, r.req)
		waiting.End()
	}
	if err != nil && result.Status != api.RolloutDeployed {
		return r.endTrials(ctx, err)
	}
	for i, planned := range plan.Release.Plugins {
		result.Plugins[i].Added, result.Plugins[i].Dropped, result.Plugins[i].Module = planned.Added, planned.Dropped, r.modules[i].Source
	}
	result.Definitions = plan.Release.Definitions
	if result.Definitions != nil && result.Status != api.RolloutDeployed { // the id would be that of earlier code
		result.Status, result.ID = api.RolloutDeployed, ""
		result.Warnings = append(result.Warnings, "no code has changed, so this is no release that parley rollback could take back")
	}
	result.Warnings = append(plan.Release.Warnings, result.Warnings...)
	return r.g.printRelease(cmd, &result, err)
}

func isChange(d api.Deployed) bool { return d.Status != api.RolloutUnchanged }

// build reads, pulls or compiles each source once, and checks it against the file's grants.
func (r *releaseRun) build(ctx context.Context) error {
	f, built := r.file, map[string]api.DeployRequest{}
	for i, p := range f.Plugins {
		if p.Source == "" {
			continue
		}
		req, isBuilt := built[p.Source]
		if source := f.Path(p.Source); !isBuilt {
			req = r.flags.request(ctx, r.out, source)
			building := r.step("Preparing " + p.Source)
			m, err := deploy.Load(ctx, r.g.Settings.Registries, source)
			building.End()
			if err != nil {
				return f.Refuse(err, "plugins", i, "source")
			}
			req.Module, req.Source, req.Signatures = m.Code, m.From, m.Signatures
			built[p.Source] = req
		}
		m, err := manifest.Of(req.Module)
		if err == nil {
			_, err = deploy.Grant(f, i, m, r.out.Warn)
		}
		if err != nil {
			return err
		}
		req.Plugin, req.KeepTimedTrial, req.SkipTrialIfStable = p.Name, true, true
		r.modules = append(r.modules, req)
	}
	slices.SortFunc(r.modules, func(a, b api.DeployRequest) int { return strings.Compare(a.Plugin, b.Plugin) })
	for _, m := range r.modules {
		r.req.Plugins = append(r.req.Plugins, api.ReleasePlugin{Plugin: m.Plugin, SHA256: deploy.Digest(m.Module)})
	}
	return nil
}

// plan makes every check that needs no change.
func (r *releaseRun) plan(ctx context.Context) (plan remote.ProjectPlan, err error) {
	defs, err := r.file.Definitions(nil)
	if err != nil {
		return plan, err
	}
	withServices, _ := r.file.Definitions(func(string) bool { return true }) // it has the same errors
	plan, err = r.admin.PlanRelease(ctx, remote.Project{Release: r.req, Settings: hostsettings.Of(r.file), Definitions: defs, WithServices: withServices.Queues})
	if err == nil && plan.Lacking != nil {
		err = r.explainLack(&plan)
	}
	for i := 0; i < len(plan.Release.Plugins) && err == nil; i++ {
		d, check := &plan.Release.Plugins[i], r.modules[i]
		check.DryRun, check.TrialTimeout = true, 0
		if d.Before == "" {
			r.req.Plugins[i].First = &check
		}
		if isChange(*d) {
			var checked api.Rollout
			if checked, err = r.admin.DeployPlugin(ctx, check, nil); err == nil {
				d.Added, d.Dropped, d.Module = checked.Deployed.Added, checked.Deployed.Dropped, check.Source
			}
		}
	}
	if err != nil {
		return remote.ProjectPlan{}, err
	}
	return plan, nil
}

func (r *releaseRun) explainLack(plan *remote.ProjectPlan) error {
	var keys []string
	for _, path := range plan.Lacking {
		keys = append(keys, strings.Join(path, "."))
	}
	for line := range strings.Lines(r.file.Excerpt(plan.Lacking)) {
		r.say(strings.TrimSuffix(line, "\n"))
	}
	return cmdutil.Usagef("nothing was deployed, because the config file of %s lacks %s; add those lines and reload, or restart for a new variable or database, but give hosts no new source, which they would run at once",
		plan.LackingHosts, strings.Join(slices.Compact(slices.Sorted(slices.Values(keys))), ", "))
}

// prepare stages the modules, applies the definitions, and runs the canaries.
func (r *releaseRun) prepare(ctx context.Context, plan *remote.ProjectPlan) error {
	for i, d := range plan.Release.Plugins {
		m := r.modules[i]
		isSettled := !isChange(d) && m.Signatures == nil && !slices.ContainsFunc(d.Hosts, func(h api.HostVersion) bool { return h.SHA256 != d.SHA256 })
		if isSettled || d.Before == "" {
			continue
		}
		if isChange(d) {
			r.staged = append(r.staged, i)
		}
		m.Canary, m.Stage, m.TrialTimeout = 0, true, cmp.Or(r.timeout, defaultTrialTimeout)
		if err := r.try(ctx, "Staging ", m); err != nil {
			return err
		}
	}
	if plan.Release.Definitions != nil {
		applying := r.step("Applying " + english.Plural(len(plan.Release.Definitions), "definition"))
		_, err := r.admin.SwitchRelease(ctx, api.ReleaseRequest{Plugins: r.req.Plugins, DryRun: true}) // so that only one of two releases applies its own
		if err == nil {
			r.applied = true
			_, err = r.admin.Apply(ctx, plan.Apply)
		}
		applying.End()
		if err != nil {
			return err
		}
	}
	if !r.flags.trial.isCanary {
		return nil
	}
	return r.runCanaries(ctx)
}

func (r *releaseRun) try(ctx context.Context, verb string, m api.DeployRequest) error {
	defer r.step(verb + m.Plugin).End()
	result, err := r.admin.deploy(ctx, m, nil)
	if err == nil && result.Incomplete != "" {
		return errors.New(result.Incomplete)
	}
	return err
}

// runCanaries gives the staged versions their share. With --promote it waits until all have passed, or one has failed.
func (r *releaseRun) runCanaries(ctx context.Context) error {
	for _, i := range r.staged {
		m := r.modules[i]
		if r.enabled { // one that has passed waits for the others
			m.TrialTimeout += rollout.ProvisionalWatch + decisionTime
		}
		if err := r.try(ctx, "Starting the canary of ", m); err != nil {
			return err
		}
	}
	if !r.enabled {
		return nil
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var watching sync.WaitGroup
	for _, i := range r.staged {
		p := r.req.Plugins[i]
		watching.Go(func() {
			if _, err := r.awaitEvidence(ctx, p.Plugin, p.SHA256); err != nil {
				fail(fmt.Errorf("the canary of plugin %s is not promoted: %w", p.Plugin, err))
			}
		})
	}
	watching.Wait()
	return context.Cause(ctx)
}

// endTrials follows a failure, and says what is left.
func (r *releaseRun) endTrials(ctx context.Context, cause error) error {
	left := "no plugin was switched"
	if isTemporary(cause) || ctx.Err() != nil {
		left = "either all plugins have switched or none; run the command again to finish"
	}
	if r.applied {
		left += "; the definitions that were applied stay"
	}
	for _, i := range r.staged {
		p := r.req.Plugins[i]
		outcome, warnings := r.endTrial(ctx, p.Plugin, p.SHA256)
		left += "; " + p.Plugin + " " + model.ShortDigest(p.SHA256) + ": " + strings.Join(append([]string{outcome}, warnings...), "; ")
	}
	return fmt.Errorf("%w; %s", cause, left)
}
