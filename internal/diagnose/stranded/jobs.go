package stranded

import (
	"context"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// Jobs returns the withdrawn versions that unfinished workflows are still pinned to, by queue.
func Jobs(ctx context.Context, store Store) (map[string][]model.HeldVersion, error) {
	held, err := store.HeldVersions(ctx)
	if err != nil {
		return nil, err
	}
	byQueue, deployments := map[string][]model.HeldVersion{}, map[string]model.Deployment{}
	for _, v := range held {
		if v.Jobs == 0 {
			continue
		}
		d, isKnown := deployments[v.Plugin]
		if !isKnown {
			if d, err = store.Deployment(ctx, v.Plugin); err != nil && broker.KindOf(err) != broker.ErrorNotFound {
				return nil, err
			}
			deployments[v.Plugin] = d
		}
		if IsWithdrawn(&d, v.Digest) {
			byQueue[v.Queue] = append(byQueue[v.Queue], v)
		}
	}
	return byQueue, nil
}

// IsWithdrawn reports whether a rollback or an aborted canary has ended a version.
func IsWithdrawn(d *model.Deployment, digest string) bool {
	_, isKnown := d.Version(digest)
	return isKnown && digest != d.Digest && digest != d.OnTrial() && !slices.Contains(d.WayBack(), digest)
}
