package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	canary "parley/internal/plugin/rollout"
	"parley/internal/text/english"
)

// RollBackPlugin ends a trial or returns to an earlier version, and waits for the hosts. After a canary was aborted, it changes nothing unless
// req.To is set. progress may be nil.
func (a *Admin) RollBackPlugin(ctx context.Context, req api.RollbackRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	was, err := a.deploymentForDeployer(ctx, req.Plugin, req.Seen)
	if err != nil {
		return api.Rollout{}, err
	}
	d, err := a.changeDeployment(ctx, was, func(d model.Deployment) (model.Deployment, error) {
		next, err := rollBackFrom(&was, req.To)(d)
		if req.Abort && d.Canary.Digest != "" {
			next.Unpromoted = d.Canary.Digest
		}
		return next, err
	})
	if err != nil {
		return api.Rollout{}, err
	}
	deployed := api.Deployed{Plugin: d.Plugin, SHA256: d.Digest, Before: was.Digest, Status: api.RolloutRolledBack}
	var warnings []string
	switch {
	case d.Digest != was.Digest:
	case d.GivenUp != nil || d.Unpromoted != "" && !req.Abort:
		deployed.Status, warnings = api.RolloutTrialEnded, []string{abortedCanaryText(&d)}
	case was.OnTrial() != "":
		deployed.Status = api.RolloutTrialEnded
	default:
		deployed.Status = api.RolloutUnchanged
	}
	result, err := a.awaitDeployed(ctx, deployed, req.Wait, progress)
	result.Warnings = append(warnings, result.Warnings...)
	if err == nil {
		result.Warnings = append(result.Warnings, a.stayingChildWarnings(ctx, &d, req.Wait)...)
	}
	return result, err
}

// rollBackFrom returns the change for a rollback that was decided on seen. If that ends a trial, and somebody else ends it first, the running
// version stays.
func rollBackFrom(seen *model.Deployment, to string) func(model.Deployment) (model.Deployment, error) {
	return func(d model.Deployment) (model.Deployment, error) {
		if to == "" && seen.OnTrial() != "" && d.OnTrial() == "" {
			return d, nil
		}
		return d.RollBack(to)
	}
}

// abortedCanaryText explains why a rollback changed nothing.
func abortedCanaryText(d *model.Deployment) string {
	digest, why := d.Unpromoted, "by its --promote"
	if d.GivenUp != nil {
		digest, why = d.GivenUp.Digest, "after "+cmp.Or(d.GivenUp.Reason, "it failed "+model.Failures(d.GivenUp.Canary.Units, d.GivenUp.Canary.Failed))
	}
	text := fmt.Sprintf("canary %s was already aborted %s; version %s keeps running", model.ShortDigest(digest), why, model.ShortDigest(d.Digest))
	if v, _ := d.Version(d.Digest); v.Before != "" {
		text += "; to go further back, run " + english.Command("plugin rollback %s --to %s", d.Plugin, model.ShortDigest(v.Before))
	}
	return text
}

// PromotePlugin makes the canary or shadow the stable version, and waits for the hosts. A version that every host rejects is not promoted,
// nor is a canary that clearly fails more than the stable version. progress may be nil.
func (a *Admin) PromotePlugin(ctx context.Context, req api.PromoteRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	was, err := a.deploymentForDeployer(ctx, req.Plugin, req.Seen)
	if err != nil {
		return api.Rollout{}, err
	}
	hosts, err := a.hostsOfPlugin(ctx, req.Plugin)
	if err != nil {
		return api.Rollout{}, err
	}
	if hosts.allReject(was.OnTrial()) {
		reasons := convert.All(hosts, func(h *pluginHost) string { return "host " + h.name + ": " + h.Refusal })
		return api.Rollout{}, conflict{fmt.Errorf("version %s is not promoted, since no host can run it: %s; %s ends its trial",
			model.ShortDigest(was.OnTrial()), strings.Join(reasons, "; "), english.Command("plugin rollback %s", was.Plugin))}
	}
	if err := a.checkCanary(ctx, &was); err != nil {
		return api.Rollout{}, err
	}
	d, err := a.changeDeployment(ctx, was, promoteFrom(&was))
	if err != nil {
		return api.Rollout{}, err
	}
	return a.awaitDeployed(ctx, api.Deployed{Plugin: d.Plugin, SHA256: d.Digest, Before: was.Digest, Status: api.RolloutDeployed}, req.Wait, progress)
}

// checkCanary rejects the promotion of a canary whose counts speak against it.
func (a *Admin) checkCanary(ctx context.Context, d *model.Deployment) error {
	if d.Canary.Digest == "" {
		return nil
	}
	counts, err := a.trialCounts(ctx, d)
	if err != nil || canary.Judge(&counts, 0) > canary.Reject {
		return err
	}
	failures := fmt.Sprintf("it failed %s, versus %s on the stable version",
		model.Failures(counts.Canary.Units, counts.Canary.Failed), model.Failures(counts.Current.Units, counts.Current.Failed))
	return conflict{fmt.Errorf("canary %s is not promoted, since %s; %s ends its trial, "+
		"and parley plugin deploy without --canary ships it regardless", model.ShortDigest(d.Canary.Digest),
		cmp.Or(canary.Objection(&counts), failures), english.Command("plugin rollback %s", d.Plugin))}
}

// promoteFrom returns the change that promotes the version on trial in seen, and no other that has replaced it since.
func promoteFrom(seen *model.Deployment) func(model.Deployment) (model.Deployment, error) {
	return func(d model.Deployment) (model.Deployment, error) {
		if now := d.OnTrial(); now != "" && now != seen.OnTrial() {
			return d, broker.ErrDeployedMeanwhile.With("version %s of plugin %s was put on trial meanwhile", model.ShortDigest(now), d.Plugin).
				WithHint("; check it with parley plugin trial")
		}
		return d.Promote()
	}
}

// deploymentForDeployer authorizes a deploy and returns the plugin's deployment, unless it differs from what the caller saw. seen may be nil.
func (a *Admin) deploymentForDeployer(ctx context.Context, plugin string, seen *api.PluginState) (model.Deployment, error) {
	if err := mayDeploy(ctx, plugin); err != nil {
		return model.Deployment{}, err
	}
	d, err := a.deployment(ctx, plugin)
	if err == nil && seen != nil && *seen != (api.PluginState{SHA256: d.Digest, Trial: d.OnTrial()}) {
		err = broker.ErrDeployedMeanwhile.With("the versions of plugin %s have changed since you looked; check them and decide again", plugin)
	}
	return d, err
}

// conflict gives a kind to an error that has no entry in the catalogue, and so keeps the code Failed and exit code 1.
type conflict struct{ error }

// As lets errors.As find a broker.Error with the kind.
func (c conflict) As(target any) bool {
	known, ok := target.(**broker.Error)
	if ok {
		*known = &broker.Error{Reason: "Failed", Kind: broker.ErrorConflict, Exit: broker.ExitFailed, Text: c.Error()}
	}
	return ok
}
