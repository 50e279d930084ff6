package admin

import (
	"context"

	"parley/broker"
)

// DeletePlugin removes the deployed versions of a plugin that no live host runs. Modules that workflows hold or other plugins use stay.
func (a *Admin) DeletePlugin(ctx context.Context, plugin string) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	hosts, err := a.hostsOfPlugin(ctx, plugin)
	if err != nil {
		return err
	}
	if len(hosts) > 0 {
		return broker.ErrInUse.With("host %s runs plugin %s; remove the plugin from the config of every host first", hosts[0].name, plugin)
	}
	was, err := a.deployment(ctx, plugin)
	if err != nil {
		return err
	}
	return a.broker.DeleteDeployment(ctx, was)
}
