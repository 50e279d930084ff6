package define

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// UpgradeFormat raises the namespace to the latest storage format. Reconciliation completes it if it is interrupted.
func (df *Definer) UpgradeFormat(ctx context.Context, dryRun bool) ([]broker.Change, error) {
	if df.conn.Emulated() {
		return nil, broker.ErrNotAvailable.With("storage format %d needs a Redis; the embedded server lacks a command for it", record.LatestFormat)
	}
	p, err := df.change(ctx, broker.Origin{}, dryRun, func(p *plan) error {
		p.needs = gatedFeature{key: "the faster delivery of plain messages", format: record.LatestFormat}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if dryRun {
		return p.changes, nil
	}
	return p.changes, df.configureQueues(ctx, nil, true)
}
