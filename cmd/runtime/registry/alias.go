// Package registry keeps a released import path working.
//
// Deprecated: import parley/host/registry.
package registry

import "parley/host/registry"

// The types of parley/host/registry.
type (
	Artifact  = registry.Artifact
	Client    = registry.Client
	Reference = registry.Reference
	Signed    = registry.Signed
)

// The variables and functions of parley/host/registry.
var (
	Parse       = registry.Parse
	Unavailable = registry.Unavailable
)
