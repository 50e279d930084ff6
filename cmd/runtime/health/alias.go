// Package health keeps a released import path working.
//
// Deprecated: import parley/server/health.
package health

import "parley/server/health"

// The types of parley/server/health.
type (
	Condition = health.Condition
	Options   = health.Options
	Server    = health.Server
)

// The constants of parley/server/health.
const (
	Applied   = health.Applied
	Compiled  = health.Compiled
	Connected = health.Connected
)

// The variables and functions of parley/server/health.
var (
	ErrNoWrites = health.ErrNoWrites
	Listen      = health.Listen
)
