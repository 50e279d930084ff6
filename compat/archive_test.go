//go:build compat

package compat

import (
	"strings"
	"testing"
)

// TestDialogArchive reads what a release has archived, both before the index exists and after.
func TestDialogArchive(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		settings := "retention: on, archive: on"
		if release.format >= 2 {
			settings += ", compression: zstd"
		}
		old.apply(strings.Replace(definitions, "retention: on", settings, 1))
		long := strings.Repeat("x", 5000)
		for range 2 {
			near, far := old.converse("")
			old.run("dialog send --body "+long, near)
			old.run("dialog receive work")
			old.run("dialog send --body reply", far)
			old.run("dialog end", far)
			now.want("dialog archive work --conversation "+far, "body", "hello "+long+" reply")
		}
		now.want("dialog archive work --service Work", "far_service", "Home Home")
		now.run("audit")
	})
}
