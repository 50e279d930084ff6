package admin

import (
	"context"

	"parley/api"
	"parley/internal/model"
)

// RolloutStatus says, without waiting, how far the hosts are with a version that is deployed or on trial. It is for a caller that has lost the
// answer to its change. It returns broker.ErrDeployedMeanwhile for any other version.
func (a *Admin) RolloutStatus(ctx context.Context, plugin, digest string) (result api.Rollout, progress api.RolloutProgress, err error) {
	d, err := a.deploymentForDeployer(ctx, plugin, nil)
	if err != nil {
		return result, progress, err
	}
	keep := func(p api.RolloutProgress) { progress = p }
	if d.Digest == digest {
		result, err = a.awaitDeployed(ctx, api.Deployed{Plugin: plugin, SHA256: digest, Status: api.RolloutDeployed}, 0, keep)
	} else {
		trial := rollout{Admin: a, req: api.DeployRequest{Plugin: plugin}, progress: keep, version: model.DeployedVersion{Digest: digest}}
		result, err = trial.awaitTrial(ctx, d.TrialDeadline)
	}
	return result, progress, err
}
