package guest

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// cacheFiles is the files of machine code in a compile cache.
func cacheFiles(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != meteredFile {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// spoilings are ways in which an entry of the cache may be damaged.
var spoilings = []struct {
	name  string
	spoil func(t *testing.T, file string)
}{
	{"zero bytes", func(t *testing.T, file string) { truncate(t, file, 0) }},
	{"three bytes", func(t *testing.T, file string) { truncate(t, file, 3) }},
	{"half", func(t *testing.T, file string) {
		st, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		truncate(t, file, st.Size()/2)
	}},
	{"a changed byte", func(t *testing.T, file string) { flip(t, file, 1000) }},
	{"a changed place of a function", func(t *testing.T, file string) { // wazero does not look at it: it would panic
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		version := int(b[6])
		last := 7 + version + 4 + 8*(int(b[7+version])-1)
		flip(t, file, last+3)
	}},
	{"a folder in its place", func(t *testing.T, file string) {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(file, "x"), 0o700); err != nil {
			t.Fatal(err)
		}
	}},
}

// TestBrokenCache: a compile cache with files cut short is repaired, also when two hosts share it (wasm-cache-dir).
func TestBrokenCache(t *testing.T) {
	for _, c := range spoilings {
		t.Run(c.name, func(t *testing.T) { repairs(t, c.spoil) })
	}
}

// repairs loads a plugin, spoils its entry in the cache, and checks that two loads at once run it and write the entry anew.
func repairs(t *testing.T, spoil func(t *testing.T, file string)) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "cache")
	p := load(t, wat(t, "trouble"), Options{CacheDir: dir})
	wantCommit(t, attemptOf(t, p, "b"))
	closed(t, p)
	if st, err := os.Stat(dir); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("the cache directory: %v, %v", st.Mode(), err)
	}
	files := cacheFiles(t, dir)
	if len(files) != 1 {
		t.Fatalf("the cache holds %v", files)
	}
	good, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	spoil(t, files[0])
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			p := load(t, wat(t, "trouble"), Options{CacheDir: dir})
			if r := attemptOf(t, p, "b"); r.Settlement.Verdict != model.VerdictCommit {
				t.Errorf("%+v", r.Settlement)
			}
		})
	}
	wg.Wait()
	if b, err := os.ReadFile(files[0]); err != nil || len(b) != len(good) {
		t.Errorf("the entry was not repaired: %d bytes, want %d (%v)", len(b), len(good), err)
	}
}

// flip changes one byte of a file.
func flip(t *testing.T, file string, at int) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 0xff
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func truncate(t *testing.T, file string, size int64) {
	t.Helper()
	if err := os.Truncate(file, size); err != nil {
		t.Fatal(err)
	}
}

// TestCacheOthersMayWrite: native code is not run from a directory that others may write to.
func TestCacheOthersMayWrite(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	_, err := Load(t.Context(), wat(t, "empty"), Options{CacheDir: dir})
	if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "chmod go-w "+dir) {
		t.Errorf("got %v", err)
	}
}

// closed closes a plugin before the end of the test, so that its code is not shared.
func closed(t *testing.T, p *Plugin) {
	t.Helper()
	if err := p.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestCacheOfSomebodyElse: native code is not run from a folder that another user owns or could put in its place.
func TestCacheOfSomebodyElse(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "cache")
	if err := secure(dir, os.Geteuid()); err != nil {
		t.Error(err)
	}
	if err := secure(dir, os.Geteuid()+1); err == nil || !strings.Contains(err.Error(), "belongs to user") {
		t.Errorf("as another user: got %v", err)
	}
	if err := os.Chmod(parent, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := secure(dir, os.Geteuid()); err == nil || !strings.Contains(err.Error(), "other users can write to "+parent) {
		t.Errorf("in a folder that others may write to: got %v", err)
	}
	if err := os.Chmod(parent, 0o777|os.ModeSticky); err != nil {
		t.Fatal(err)
	}
	if err := secure(dir, os.Geteuid()); err != nil {
		t.Errorf("in a folder like /tmp: %v", err)
	}
}

// TestCompilationTellsOfTheCache: a host shows whether it compiled a module or found it.
func TestCompilationTellsOfTheCache(t *testing.T) {
	dir := t.TempDir()
	for i, want := range []bool{false, true} {
		p := load(t, wat(t, "empty"), Options{CacheDir: dir})
		c := p.Compilation()
		if c == nil || c.Took <= 0 || c.Cached != want {
			t.Errorf("load %d: got %+v, want cached %v", i+1, c, want)
		}
		if err := p.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestACacheForAnotherCPUGetsAWarning(t *testing.T) {
	dir := t.TempDir()
	var logged strings.Builder
	budget := NewBudget(1 << 40)
	budget.Log = slog.New(slog.NewTextHandler(&logged, nil))
	loadOnce := func() { closed(t, load(t, wat(t, "empty"), Options{CacheDir: dir, Budget: budget})) }
	loadOnce()
	loadOnce()
	if logged.Len() > 0 {
		t.Errorf("an empty cache or a hit logs %s", &logged)
	}
	file := cacheFiles(t, dir)[0] // wazero derives its name from the CPU's features too
	folder, otherName := filepath.Dir(file), strings.Repeat("0", 64)
	if err := errors.Join(appendSeal(file, filepath.Dir(folder), otherName), os.Rename(file, filepath.Join(folder, otherName))); err != nil {
		t.Fatal(err)
	}
	loadOnce()
	if !strings.Contains(logged.String(), "a CPU with other features") {
		t.Errorf("it logs %q", &logged)
	}
}
