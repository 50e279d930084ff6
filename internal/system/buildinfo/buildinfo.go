package buildinfo

import (
	"cmp"
	"runtime/debug"

	"parley/api"
)

// Release is the number of the release that this source is or will become. The packages, the chart and the manual carry the same.
const Release = "0.11.0"

// Version and Commit are what the linker stamped into package main; empty if nothing was.
var Version, Commit string

// Current is the build that runs.
func Current() api.Build {
	info, _ := debug.ReadBuildInfo()
	return From(Version, Commit, info)
}

// From describes a build. The version defaults to Release, and the commit to the one that the toolchain recorded in info, which may be nil.
// The main module's version is not used: it is a pseudo-version, or that of a program that embeds Parley.
func From(version, commit string, info *debug.BuildInfo) api.Build {
	if info == nil {
		info = &debug.BuildInfo{}
	}
	return api.Build{Version: cmp.Or(version, Release), Commit: cmp.Or(commit, recordedCommit(info), "unknown"), Go: cmp.Or(info.GoVersion, "unknown Go")}
}

func recordedCommit(info *debug.BuildInfo) string {
	var revision, suffix string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-dirty"
		}
	}
	if revision == "" {
		return ""
	}
	return revision + suffix
}
