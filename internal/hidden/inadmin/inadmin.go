// Package inadmin reaches the use cases that an admin.Admin hides from users, because they take a host's sandbox or databases.
package inadmin

import (
	"context"

	"parley/api"
	"parley/host/guest"
	"parley/internal/hidden"
	"parley/internal/runner/postgres"
)

// UseCases are the hidden ones.
type UseCases interface {
	// ReplayWith is ReplayDeadLetter with what a config file says of the plugin. If the attempt ran but could not be committed,
	// the result has its Outcome beside the error.
	ReplayWith(ctx context.Context, req api.ReplayRequest, opt ReplayOptions) (Replayed, error)
	// UpgradeJobsWith is UpgradeJobs for a plugin that needs its config, variables or secrets outside its steps. optionsFor supplies them.
	UpgradeJobsWith(ctx context.Context, req api.UpgradeRequest, optionsFor func(module []byte) (guest.Options, error), report func(api.JobUpgrade) error) error
	// TryPlugin runs a message through a stored version of a plugin, with the grants, limits and secrets that it has on this host. Nothing is committed.
	TryPlugin(ctx context.Context, req api.TryRequest) (Replayed, error)
	// UseTestLoader enables TryPlugin. Call it before the Admin is used.
	UseTestLoader(load TestLoader)
	// UseDatabases is WithHistory for open databases. Call it before the Admin is used.
	UseDatabases(databases ...*postgres.Database)
}

// Of returns the hidden use cases of an Admin.
func Of(a hidden.Owner[UseCases]) UseCases { return *hidden.Of(a) }

// TestLoader loads a version of a plugin as its host would, and calls run with it.
type TestLoader func(ctx context.Context, plugin, version string, run func(*TestVersion) error) error
