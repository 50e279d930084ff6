package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func (d *rollout) startTrial(ctx context.Context, current model.Deployment, store storeFunc) (result api.Rollout, err error) {
	plugin, digest := d.req.Plugin, d.version.Digest
	if current.Digest == digest || current.Revision == 0 && d.hosts.allRun(digest) {
		if d.req.SkipTrialIfStable {
			return d.awaitStable(ctx, digest)
		}
		return result, broker.ErrNoTrial.With("version %s of plugin %s runs already: there is nothing to try", model.ShortDigest(digest), plugin)
	}
	if current.Digest == "" && d.hosts.awaitFirstDeploy() {
		return result, errNothingToCompare(plugin)
	}
	deadline, err := d.trialDeadline(ctx, max(d.req.Wait, 0))
	if err != nil {
		return result, err
	}
	err = store(ctx, current, func(current model.Deployment) model.Deployment {
		switch {
		case d.req.KeepTimedTrial && hasOtherTimedTrial(&current, digest): // awaitTrial reports it
			return current
		case d.req.Shadow:
			current = current.TryShadow(d.version)
		default:
			current = current.Try(d.version, d.req.Canary)
		}
		current.TrialDeadline = deadline
		return current
	})
	if err != nil {
		return result, err
	}
	return d.awaitTrial(ctx, deadline)
}

// trialDeadline returns the end of a trial that begins after delay, or zero if it has no timeout.
func (d *rollout) trialDeadline(ctx context.Context, delay time.Duration) (time.Time, error) {
	if d.req.TrialTimeout == 0 {
		return time.Time{}, nil
	}
	now, err := d.broker.BulkState().Now(ctx)
	return now.Add(delay).Add(d.req.TrialTimeout).UTC(), err
}

// restartTimeout replaces the first deadline, which allows for the wait for the hosts, now that they run the version.
func (d *rollout) restartTimeout(ctx context.Context, first time.Time) error {
	deadline, err := d.trialDeadline(ctx, 0)
	for err == nil && !deadline.IsZero() {
		var was model.Deployment
		if was, err = d.broker.Deployment(ctx, d.req.Plugin); err != nil || was.OnTrial() != d.version.Digest || !was.TrialDeadline.Equal(first) {
			break
		}
		to := was
		to.TrialDeadline = deadline
		if _, err := d.broker.ChangeDeployment(ctx, was, to); !errors.Is(err, broker.ErrDeployedMeanwhile) {
			return err
		}
	}
	return err
}

func errNothingToCompare(plugin string) error {
	return broker.ErrInvalid.With("plugin %s runs no version that a trial could compare with: deploy its first one without a canary or shadow", plugin)
}

// awaitTrial waits until the hosts try the version, or its trial is over.
func (d *rollout) awaitTrial(ctx context.Context, deadline time.Time) (result api.Rollout, err error) {
	plugin, digest, isOver := d.req.Plugin, d.version.Digest, false
	afterPoll := func(p api.RolloutProgress) {
		if current, err := d.broker.Deployment(ctx, plugin); err == nil {
			isOver = current.OnTrial() != digest
		}
		if d.progress != nil {
			d.progress(p)
		}
	}
	hosts, incomplete, err := d.awaitHosts(ctx, hostWait{plugin: plugin, timeout: d.req.Wait, progress: afterPoll, check: func(h *pluginHost) (bool, string) {
		if h.Refused == digest {
			return true, fmt.Sprintf("host %s cannot try version %s, and keeps %s: %s", h.name, model.ShortDigest(digest), model.ShortDigest(h.Digest), h.Refusal)
		}
		return isOver || h.OnTrial == digest, ""
	}})
	if err == nil && incomplete == "" {
		err = d.restartTimeout(ctx, deadline)
	}
	if err != nil {
		return result, err
	}
	trial, err := d.PluginTrial(ctx, plugin)
	if errors.Is(err, broker.ErrNoTrial) || err == nil && trial.SHA256 != digest {
		return result, broker.ErrDeployedMeanwhile.With("another command ended or replaced the trial of version %s of plugin %s", model.ShortDigest(digest), plugin)
	}
	if trial.Status == api.TrialAborted && incomplete == "" {
		incomplete = trial.Text()
	}
	if incomplete != "" {
		result.Incomplete = "plugin " + plugin + ": " + incomplete
	}
	result.Refusals = hosts.refusals(digest)
	if err == nil {
		trial.Added, trial.Dropped = d.capabilities.added, d.capabilities.dropped
		result.Trial = &trial
	}
	return result, err
}
