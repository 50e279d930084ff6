// Package manifest keeps a released import path working.
//
// Deprecated: import parley/host/manifest.
package manifest

import "parley/host/manifest"

// The types of parley/host/manifest.
type (
	Manifest = manifest.Manifest
	Setting  = manifest.Setting
)

// The constants of parley/host/manifest.
const (
	ABI     = manifest.ABI
	AnyHTTP = manifest.AnyHTTP
	File    = manifest.File
	Section = manifest.Section
)

// The variables and functions of parley/host/manifest.
var (
	Embed = manifest.Embed
	Of    = manifest.Of
	Parse = manifest.Parse
)
