package redisbroker

import (
	"context"

	"parley/broker"
)

// UpgradeFormat raises the namespace to the latest storage format, which older releases cannot open. Hosts keep running. It cannot be
// undone, and repeating it changes nothing. Errors: broker.ErrFormat beside an older host, broker.ErrNotAvailable on the embedded server.
func (b *Broker) UpgradeFormat(ctx context.Context, dryRun bool) ([]broker.Change, error) {
	return b.definer.UpgradeFormat(ctx, dryRun)
}
