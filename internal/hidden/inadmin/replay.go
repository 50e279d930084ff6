package inadmin

import (
	"parley/api"
	"parley/host"
	"parley/host/guest"
	"parley/internal/plugin/cases"
)

// ReplayOptions is the part of a replay that only a local caller can supply.
type ReplayOptions struct {
	// Load returns the module for a dead letter of queue, with its grants, config, secrets and limits as a host has them. A live or committed
	// replay requires it. Without it, the module is the request's, and gets what its manifest asks for.
	Load     func(queue string) (module []byte, options guest.Options, err error)
	CacheDir string // for compiled code; "" for none
	// Database returns the transactions of the plugin that Load returned. It returns nil if that has no database.
	Database func() (host.Database, error)
}

// Replayed is the result of a replay.
type Replayed struct {
	api.Replay
	Case cases.Want `json:"-"` // the same in the form of a plugin test's expectation
}

// Text returns the result as a plugin test states it.
func (r *Replayed) Text() ([]byte, error) { return cases.Text(&r.Case) }
