package guest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/system/diskcache"
)

func setAge(t *testing.T, path string, age time.Duration) {
	t.Helper()
	if err := os.Chtimes(path, time.Time{}, time.Now().Add(-age)); err != nil {
		t.Fatal(err)
	}
}

// cacheEntry writes a folder with 100 bytes, as another process would.
func cacheEntry(t *testing.T, dir, digit, subfolder string, age time.Duration) string {
	t.Helper()
	folder := filepath.Join(dir, strings.Repeat(digit, 64))
	if err := os.MkdirAll(filepath.Join(folder, subfolder), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, subfolder, "code"), make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	setAge(t, folder, age)
	return folder
}

func wantKept(t *testing.T, kept bool, folders ...string) {
	t.Helper()
	for _, folder := range folders {
		if _, err := os.Stat(folder); (err == nil) != kept {
			t.Errorf("%s: kept is %t", filepath.Base(folder), !kept)
		}
	}
}

func TestUnusedCodeLeavesTheCache(t *testing.T) {
	t.Parallel()
	const day, code = 24 * time.Hour, "wazero-v1"
	dir := t.TempDir()
	expired, foreign := cacheEntry(t, dir, "0", code, 8*day), cacheEntry(t, dir, "1", "other", 8*day)
	ofAnotherHost, recent, older := cacheEntry(t, dir, "2", code, time.Hour), cacheEntry(t, dir, "3", code, day), cacheEntry(t, dir, "4", code, 2*day)

	p := load(t, wat(t, "trouble"), Options{CacheDir: dir})
	running, metered := *p.program.folder.Load(), *p.program.meteredEntry.Load()
	wantKept(t, false, expired)
	wantKept(t, true, older)

	setAge(t, running, 8*day)
	setAge(t, metered, 8*day)
	diskcache.SetLimit(dir, 1)
	diskcache.Prune(dir)
	diskcache.SetLimit(dir, 0)
	wantKept(t, false, ofAnotherHost, recent, older)
	wantKept(t, true, running, metered, foreign)

	closed(t, p)
	setAge(t, running, 8*day)
	setAge(t, metered, 8*day)
	diskcache.Prune(dir)
	wantKept(t, false, running, metered)
}

func TestAPluginSurvivesThePruningOfItsCode(t *testing.T) {
	t.Parallel()
	opts := Options{CacheDir: t.TempDir(), Instances: PerAttempt}
	p := load(t, wat(t, "trouble"), opts)
	if err := os.RemoveAll(*p.program.folder.Load()); err != nil {
		t.Fatal(err)
	}
	wantCommit(t, attemptOf(t, p, "b"))
	closed(t, p)
	wantCommit(t, attemptOf(t, load(t, wat(t, "trouble"), opts), "b"))
}
