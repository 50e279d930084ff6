package buildinfo

import (
	"cmp"
	"runtime/debug"

	"parley/api"
)

// Release is the number of the release that this source is or will become. The packages, the chart and the manual carry the same.
const Release = "0.6.0"

// Version and Commit are what the linker stamped into package main; empty if nothing was.
var Version, Commit string

// Current is the build that runs.
func Current() api.Build {
	info, _ := debug.ReadBuildInfo()
	return From(Version, Commit, info)
}

// From is what was stamped, or else what the toolchain noted (nil:
// nothing): the version, the commit and the version of Go.
func From(version, commit string, info *debug.BuildInfo) api.Build {
	if info == nil {
		info = &debug.BuildInfo{}
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			commit = cmp.Or(commit, s.Value)
		}
	}
	return api.Build{Version: cmp.Or(version, info.Main.Version, "(devel)"), Commit: cmp.Or(commit, "unknown"), Go: cmp.Or(info.GoVersion, "unknown Go")}
}
