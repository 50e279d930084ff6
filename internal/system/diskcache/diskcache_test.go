//go:build unix

package diskcache

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

// fixture has entries of 100 bytes in a default cache, by name.
type fixture struct {
	t     *testing.T
	dir   string
	paths map[string]string
}

func newFixture(t *testing.T) *fixture {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	return &fixture{t, DefaultDir(), map[string]string{}}
}

func (f *fixture) add(name, path, file string, age time.Duration) {
	f.paths[name] = path
	file = filepath.Join(path, file)
	err := os.MkdirAll(filepath.Dir(file), 0o700)
	if err == nil {
		err = os.WriteFile(file, make([]byte, 100), 0o600)
	}
	if err == nil {
		err = os.Chtimes(path, time.Time{}, time.Now().Add(-age))
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) want(names string) {
	f.t.Helper()
	var left []string
	for name, path := range f.paths {
		if _, err := os.Stat(path); err == nil {
			left = append(left, name)
		}
	}
	if got := strings.Join(slices.Sorted(slices.Values(left)), " "); got != names {
		f.t.Errorf("%s are left, want %s", got, names)
	}
}

func TestAllKindsOfEntriesShareOneLimit(t *testing.T) {
	f := newFixture(t)
	code := func(digit string) string { return filepath.Join(f.dir, strings.Repeat(digit, 64)) }
	f.add("1-code", code("1"), "wazero-v1/code", 1*day)
	f.add("2-build", filepath.Join(Builds(f.dir), "a"), "target/file", 2*day)
	f.add("3-module", filepath.Join(Modules(f.dir), "a.wasm"), "", 3*day)
	f.add("4-metered", code("2"), "metered", 4*day)
	f.add("expired", filepath.Join(Modules(f.dir), ".tmp-a.wasm123"), "", 8*day)
	f.add("foreign", code("3"), "other", 9*day)
	f.add("locked", filepath.Join(Builds(f.dir), "b"), "target/file", 9*day)
	f.add("pull", filepath.Join(Modules(f.dir), "a.json"), "", 9*day)
	f.add("running", filepath.Join(Modules(f.dir), "b.wasm"), "", 9*day)
	f.add("toolchain", filepath.Join(Toolchains(f.dir), "a"), "node_modules/file", 9*day)
	f.add("old-toolchain", filepath.Join(Toolchains(f.dir), "b"), "node_modules/file", 10*day)
	held, _ := Lock(f.paths["locked"])
	defer held.Close()
	stop := Keep(func() []string { return []string{f.paths["running"]} })
	const spared = "foreign locked pull running toolchain"

	Prune(f.dir)
	f.want("1-code 2-build 3-module 4-metered " + spared)
	SetLimit(f.dir, 450)
	Prune(f.dir)
	f.want("1-code 2-build " + spared)
	SetLimit(f.dir, 1)
	Prune(f.dir)
	f.want(spared)
	stop()
	Prune(f.dir)
	f.want("foreign locked pull toolchain")
}

func TestLargeAdditionsArePrunedAtOnce(t *testing.T) {
	f := newFixture(t)
	SetLimit(f.dir, 160)
	Prune(f.dir)
	f.add("old", filepath.Join(Modules(f.dir), "a.wasm"), "", day)
	f.add("new", filepath.Join(Modules(f.dir), "b.wasm"), "", 0)
	Added(f.dir, 10)
	f.want("new old")
	Added(f.dir, 1)
	f.want("new")
}
