package redisbroker

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/migrate"
	"parley/internal/model"
)

// Migration returns what raises the namespace from the storage format of an earlier release.
func (b *Broker) Migration() *migrate.Migrator { return b.migrator }

// Migrate runs the migration, and then gives each queue the settings that its release did not store with it, as a host would.
func (b *Broker) Migrate(ctx context.Context) error {
	plan, err := b.migrator.Plan(ctx)
	if err != nil || plan == nil {
		return err
	}
	if err := b.migrator.Run(ctx); err != nil {
		return err
	}
	_, err = b.definer.Reconcile(ctx)
	return err
}

// Apply creates what is missing and alters what differs; nothing is removed unless defs.Origin.Prune says so. With dryRun it only reports
// the changes. All of the definitions, and what they refer to, are checked before anything is changed. ErrRevision: a higher revision has
// already set some of them. ErrQueueInUse: a queue to be removed received messages since the plan was made, or a receiver holds some.
// It first migrates a namespace of an earlier release, unless it rejects the definitions.
func (b *Broker) Apply(ctx context.Context, defs broker.Definitions, dryRun bool) ([]model.Change, error) {
	migration, err := b.migrator.Plan(ctx)
	if err == nil && migration != nil && !dryRun {
		if _, err = b.definer.Apply(ctx, defs, true); err == nil {
			err = b.Migrate(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	changes, err := b.definer.Apply(ctx, defs, dryRun)
	return append(migration, changes...), err
}

// RequireMigrated returns broker.ErrFormat, with the steps to take, if the namespace is in the storage format of an earlier release.
func (b *Broker) RequireMigrated(ctx context.Context) error { return b.dir.RequireMigrated(ctx) }
