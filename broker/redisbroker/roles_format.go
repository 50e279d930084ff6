package redisbroker

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// StorageFormat returns the storage format of the namespace, and the latest one that this build supports.
func (b *Broker) StorageFormat(ctx context.Context) (current, latest int, err error) {
	err = b.dir.Load(ctx)
	return b.dir.Now().Format, record.LatestFormat, err
}

// UpgradeFormat raises the namespace to the latest storage format, which older releases cannot open. Hosts keep running. It cannot be
// undone, and repeating it changes nothing. Errors: broker.ErrFormat while an older host is running, broker.ErrNotAvailable on the
// embedded server.
func (b *Broker) UpgradeFormat(ctx context.Context, dryRun bool) ([]broker.Change, error) {
	return b.definer.UpgradeFormat(ctx, dryRun)
}
