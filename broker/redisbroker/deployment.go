package redisbroker

import (
	"context"

	"parley/broker/redisbroker/internal/define"
	"parley/internal/model"
)

// TemplatePlugins returns the store of templates' plugins.
func (b *Broker) TemplatePlugins() *define.Plugins {
	return define.NewPlugins(b.definer, b.retirer, b.deployments)
}

// ChangeDeployment implements model.Deployments.
func (b *Broker) ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error) {
	if was.Own != nil && to.Own != nil && was.Own.Plan != to.Own.Plan {
		return b.TemplatePlugins().ChangePlan(ctx, was, to)
	}
	return b.deployments.ChangeDeployment(ctx, was, to)
}

// DeleteDeployment removes a plugin's record, unless it has changed since was was read, and its name from tokens.
// Modules that workflows hold or other plugins use stay.
func (b *Broker) DeleteDeployment(ctx context.Context, was model.Deployment) error {
	if err := b.deployments.Delete(ctx, was); err != nil {
		return err
	}
	return b.tokens.ForgetNames(ctx, nil, []string{was.Plugin})
}
