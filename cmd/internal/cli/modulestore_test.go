package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

func TestARunningHostEvictsOldModules(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	d.host.end()
	unused := filepath.Join(d.dir, "cache", "modules", "unused.wasm")
	if err := os.WriteFile(unused, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(unused, time.Time{}, time.Now().AddDate(0, 0, -8)); err != nil {
		t.Fatal(err)
	}
	d.start()
	redistest.Eventually(t, "the unused module to go", func() bool {
		_, err := os.Stat(unused)
		return os.IsNotExist(err)
	})
}
