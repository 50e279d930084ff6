package redisbroker

import (
	"context"

	"parley/broker/redisbroker/internal/define"
	"parley/internal/model"
)

// TemplatePlugins returns the store of templates' plugins. It is part of Parley's implementation: use them with package admin.
func (b *Broker) TemplatePlugins() *define.Plugins {
	return define.NewPlugins(b.definer, b.retirer, b.deployments)
}

// StoreModule implements model.Deployments.
func (b *Broker) StoreModule(ctx context.Context, code []byte) (digest string, err error) {
	return b.deployments.StoreModule(ctx, code)
}

// UploadBytes returns the size of the modules that are being uploaded, or were uploaded and never deployed.
func (b *Broker) UploadBytes(ctx context.Context) (int64, error) {
	return b.deployments.UploadBytes(ctx)
}

// Module implements model.Deployments.
func (b *Broker) Module(ctx context.Context, digest string) ([]byte, error) {
	return b.deployments.Module(ctx, digest)
}

// Deployments implements model.Deployments.
func (b *Broker) Deployments(ctx context.Context) ([]model.Deployment, error) {
	return b.deployments.Deployments(ctx)
}

// Deployment implements model.Deployments.
func (b *Broker) Deployment(ctx context.Context, plugin string) (model.Deployment, error) {
	return b.deployments.Deployment(ctx, plugin)
}

// ChangeDeployment implements model.Deployments.
func (b *Broker) ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error) {
	if was.Own != nil && to.Own != nil && was.Own.Plan != to.Own.Plan {
		return b.TemplatePlugins().ChangePlan(ctx, was, to)
	}
	return b.deployments.ChangeDeployment(ctx, was, to)
}

// ChangeDeployments is ChangeDeployment for several plugins of config files, in one step. Those of read that are not in changed must be current too.
func (b *Broker) ChangeDeployments(ctx context.Context, read []model.Deployment, changed map[string]model.Deployment) error {
	return b.deployments.ChangeTogether(ctx, read, changed)
}

// DeleteDeployment removes a plugin's record, unless it has changed since was was read, and its name from tokens.
// Modules that workflows hold or other plugins use stay.
func (b *Broker) DeleteDeployment(ctx context.Context, was model.Deployment) error {
	if err := b.deployments.Delete(ctx, was); err != nil {
		return err
	}
	return b.access.ForgetNames(ctx, nil, []string{was.Plugin})
}

// ModuleReferences returns the versions of all plugins and unfinished workflows, and which of their modules Redis has lost.
func (b *Broker) ModuleReferences(ctx context.Context) ([]model.ModuleReference, error) {
	return b.deployments.References(ctx)
}

// RestoreModule stores a module again if Redis has lost its content.
func (b *Broker) RestoreModule(ctx context.Context, code []byte) (isRestored bool, err error) {
	return b.deployments.Restore(ctx, code)
}

// WatchDeployments implements model.Deployments.
func (b *Broker) WatchDeployments(ctx context.Context, changed func(plugin string)) error {
	return b.deployments.WatchDeployments(ctx, changed)
}

// CountTrial implements model.Deployments.
func (b *Broker) CountTrial(ctx context.Context, plugin string, trial int64, own model.TrialReport) (model.Trial, []uint16, error) {
	return b.deployments.CountTrial(ctx, plugin, trial, own)
}

// Trial implements model.Deployments.
func (b *Broker) Trial(ctx context.Context, plugin string, trial int64) (model.Trial, error) {
	return b.deployments.Trial(ctx, plugin, trial)
}

// TellUndeployed implements model.Deployments.
func (b *Broker) TellUndeployed(ctx context.Context, plugin, digest, kept, reason string) error {
	return b.deployments.TellUndeployed(ctx, plugin, digest, kept, reason)
}
