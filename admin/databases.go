package admin

import (
	"context"

	"parley/api"
	"parley/broker"
)

// Databases returns the databases that hosts have reported in the last five minutes, by name.
func (a *Admin) Databases(ctx context.Context) ([]api.Database, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	reports, err := a.broker.Databases(ctx)
	all := make([]api.Database, len(reports))
	for i, r := range reports {
		all[i] = api.Database{
			Name: r.Name, ReportedAt: api.Time(r.Time), AgeSeconds: r.Age.Seconds(), Error: r.Error, PendingReceipts: r.PendingReceipts,
			OutboxLagSeconds: r.OutboxLag.Seconds(), RewoundQueues: r.RewoundQueues, StuckRows: r.StuckRows, Stuck: []api.StuckRow{},
		}
		for _, row := range r.Stuck {
			all[i].Stuck = append(all[i].Stuck, api.StuckRow{ID: row.ID, Queue: row.Queue, SessionID: row.SessionID, CreatedAt: api.Time(row.Created), Error: row.Error})
		}
	}
	return all, err
}

// LiftFence stops the queues from waiting for a database after a restart or failover of Redis, and returns how many knew it.
// Work that the database had committed, and that Redis has lost, may then run out of order.
func (a *Admin) LiftFence(ctx context.Context, database string) (api.FenceLifted, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return api.FenceLifted{}, err
	}
	queues, err := a.broker.LiftFence(ctx, database)
	if err == nil && queues == 0 {
		err = broker.ErrUnknownEntity.With("no queue waits for a database %q; parley queue show names the one that a queue waits for", database)
	}
	return api.FenceLifted{Database: database, Queues: queues}, err
}
