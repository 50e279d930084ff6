package deploy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/plugin/rollout"
)

// enforceTrialDeadline ends the trial of d if its deadline has passed, and returns the deployment. Otherwise it has v followed again
// at the deadline. It does not depend on a running trial, since a host may have rejected the version.
func (mgr *Manager) enforceTrialDeadline(ctx context.Context, v *pluginState, d model.Deployment) (model.Deployment, error) {
	if v.deadlineTimer != nil {
		v.deadlineTimer.Stop()
	}
	if d.TrialDeadline.IsZero() {
		return d, nil
	}
	now, err := mgr.store.QueueClock(ctx, v.queue)
	if err != nil {
		return d, err
	}
	left := d.TrialDeadline.Sub(now)
	var counts model.Trial
	if left <= 0 {
		if counts, err = mgr.store.Trial(ctx, v.name, d.Trial); err != nil {
			return d, err
		}
	}
	if counts.Waiting > 0 { // a pipeline that is still alive watches these
		left += rollout.ProvisionalWatch
	}
	if left > 0 {
		v.deadlineTimer = time.AfterFunc(left, func() { mgr.changes.add(v.name) })
		return d, nil
	}
	ended, err := mgr.store.ChangeDeployment(ctx, d, d.TimeOutTrial(&counts))
	if errors.Is(err, broker.ErrDeployedMeanwhile) { // another host was faster, or the trial has changed
		mgr.changes.add(v.name)
		return d, nil
	} else if err != nil {
		return d, err
	}
	mgr.Log.Warn("a trial has ended, because its deadline passed without a promotion", slog.String("plugin", v.name), slog.String("sha256", d.OnTrial()))
	return ended, nil
}
