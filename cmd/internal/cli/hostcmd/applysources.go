package hostcmd

import (
	"context"

	"parley/internal/model"
	"parley/internal/server/remote"
)

// deployments is a deploy.SourceStore that also works with --remote.
type deployments struct{ cases *remote.UseCases }

func (d deployments) Deployment(ctx context.Context, plugin string) (model.Deployment, error) {
	return d.cases.Deployment(ctx, plugin)
}

func (d deployments) StoreModule(ctx context.Context, code []byte) (string, error) {
	return d.cases.StoreModule(ctx, code)
}

func (d deployments) ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error) {
	return d.cases.ChangeDeployment(ctx, was, to)
}
