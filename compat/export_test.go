//go:build compat

package compat

import (
	"maps"
	"path/filepath"
	"testing"

	"parley/internal/testkit/redistest"
)

// TestExportFiles continues with each kind of data on another server, from a file that the release has exported.
func TestExportFiles(t *testing.T) {
	eachOf(t, since(fifth), func(t *testing.T, release *build) {
		destination := redistest.Start(t)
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
				now := old.as(current).importedOn(destination, old.export())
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

// importedOn imports a file into another server under the same namespace, and returns the command line for that copy.
func (c cli) importedOn(server *redistest.Server, file string) cli {
	c.server = server
	c.run("namespace import", file)
	return c
}
