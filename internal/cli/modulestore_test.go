package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/internal/redistest"
)

// TestOldModulesAreCollected: by a host that runs, but not those that another one with the same folder uses.
func TestOldModulesAreCollected(t *testing.T) {
	d := deployments(t)
	d.host.end()
	other := newModuleStore(filepath.Join(d.dir, "cache"))
	old := func(code string) string {
		digest := other.keep([]byte(code))
		if err := os.Chtimes(other.path(digest), time.Time{}, time.Now().Add(-moduleUnused-time.Hour)); err != nil {
			t.Fatal(err)
		}
		return digest
	}
	runs, read := old("runs"), old("read")
	other.read(read)
	other.collect([]string{runs})
	unused := old("unused")
	d.start()
	redistest.Eventually(t, "the unused module to go", func() bool {
		_, err := os.Stat(other.path(unused))
		return os.IsNotExist(err)
	})
	d.host.end()
	if other.read(runs) == nil || other.read(read) == nil {
		t.Error("a module that is used has gone")
	}
}
