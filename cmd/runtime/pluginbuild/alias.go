// Package pluginbuild keeps a released import path working.
//
// Deprecated: import parley/host/pluginbuild.
package pluginbuild

import "parley/host/pluginbuild"

// The variables and functions of parley/host/pluginbuild.
var (
	Build    = pluginbuild.Build
	Compile  = pluginbuild.Compile
	Language = pluginbuild.Language
	Manifest = pluginbuild.Manifest
)
