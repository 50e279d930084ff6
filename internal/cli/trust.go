package cli

import (
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/host"
)

// addSignatures gives a version that is kept the signatures with which it comes
// again, and waits until hosts that refused it have looked at them.
func addSignatures(ctx context.Context, c *connection, plugin string, v *broker.DeployedVersion) error {
	d, err := c.plugs.Deployment(ctx, plugin)
	if _, more := d.Sign(v.Digest, v.Signatures); err != nil || !more {
		return err
	}
	_, err = changeDeployment(ctx, c, d, func(d broker.Deployment) (broker.Deployment, error) {
		d, _ = d.Sign(v.Digest, v.Signatures)
		return d, nil
	})
	if err != nil {
		return err
	}
	late := time.NewTimer(3 * host.HeartbeatInterval) // by then each host has said what it does now
	defer late.Stop()
	for {
		served, err := pluginsOnHosts(ctx, c)
		if err != nil || !slices.ContainsFunc(served[d.Plugin], func(m hostMonitor) bool { return m.Refused == v.Digest }) {
			return err
		}
		select {
		case <-time.After(hostsLook):
		case <-late.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
