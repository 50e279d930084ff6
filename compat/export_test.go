//go:build compat

package compat

import (
	"maps"
	"path/filepath"
	"testing"
)

// TestExportFiles continues with each kind of data on another server, from a file that the release has exported.
func TestExportFiles(t *testing.T) {
	eachOf(t, []*build{fifth}, func(t *testing.T, release *build) {
		all := maps.Clone(kinds)
		for _, more := range []map[string]kind{laterKinds, format2Kinds, format3Kinds} {
			maps.Copy(all, more)
		}
		for name, store := range all {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				old, _ := pair(t, release)
				old.apply(definitions)
				old.chooseFormat(release)
				resume := store(old)
				now := imported(t, current, old.export())
				resume(now)
				now.run("audit")
			})
		}
	})
}

func (c cli) export() (file string) {
	file = filepath.Join(c.t.TempDir(), "ns.parley")
	c.run("namespace export", file)
	return file
}

// imported returns the command line of a build that has imported a file into a new server.
func imported(t *testing.T, b *build, file string) cli {
	c, _ := pair(t, b)
	c.run("namespace import", file)
	return c
}
