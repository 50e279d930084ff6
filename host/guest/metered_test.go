package guest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/runner/meter"
)

// cachedStart is what a start from a cache did and gave.
type cachedStart struct {
	metered, compiled bool
	info              Info
	fuel              int64
	meteredFile       string
	codeFile          string
}

func startFrom(t *testing.T, dir string, wasm []byte) cachedStart {
	t.Helper()
	p := load(t, wasm, Options{CacheDir: dir, Deterministic: true})
	defer closed(t, p)
	result := attemptOf(t, p, "b")
	wantCommit(t, result)
	s := cachedStart{metered: p.program.grewCache, compiled: !p.Compilation().Cached, info: p.Info(), fuel: int64(result.Fuel)}
	s.meteredFile = filepath.Join(*p.program.meteredEntry.Load(), meteredFile)
	if files := codeFiles(*p.program.folder.Load()); len(files) > 0 {
		s.codeFile = filepath.Join(*p.program.folder.Load(), files[0])
	}
	return s
}

func (s cachedStart) want(t *testing.T, first cachedStart, metered, compiled bool) {
	t.Helper()
	if s.metered != metered || s.compiled != compiled {
		t.Errorf("metered: %t, compiled: %t; want %t and %t", s.metered, s.compiled, metered, compiled)
	}
	if s.fuel != first.fuel || s.fuel == 0 || !reflect.DeepEqual(s.info, first.info) {
		t.Errorf("%d units and %+v; at first %d and %+v", s.fuel, s.info, first.fuel, first.info)
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAStartRepeatsOnlyWhatTheCacheLacks(t *testing.T) {
	t.Parallel()
	dir, wasm := t.TempDir(), wat(t, "trouble")
	first, other := startFrom(t, dir, wasm), startFrom(t, dir, wat(t, "empty"))
	first.want(t, first, true, true)
	for _, c := range []struct {
		name              string
		change            func()
		metered, compiled bool
	}{
		{"nothing", func() {}, false, false},
		{"a damaged description", func() { flip(t, first.meteredFile, 20) }, true, false},
		{"a damaged outline", func() { flip(t, first.meteredFile, fileSize(t, first.meteredFile)-sealSize-1) }, true, false},
		{"an empty file", func() { truncate(t, first.meteredFile, 0) }, true, false},
		{"another module's output", func() { copyFile(t, other.meteredFile, first.meteredFile) }, true, false},
		{"another module's machine code", func() { copyFile(t, other.codeFile, first.codeFile) }, false, true},
		{"no machine code", func() { _ = os.Remove(first.codeFile) }, false, true},
		{"machine code of another wazero", func() { _ = os.Rename(filepath.Dir(first.codeFile), filepath.Dir(first.codeFile)+"0") }, false, true},
	} {
		t.Log(c.name)
		c.change()
		startFrom(t, dir, wasm).want(t, first, c.metered, c.compiled)
		startFrom(t, dir, wasm).want(t, first, false, false)
	}
}

func fileSize(t *testing.T, path string) int {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return int(info.Size())
}

// An entry that holds the module as it was before metering must not be what the compiler gets.
func TestNothingFromTheCacheIsCompiled(t *testing.T) {
	t.Parallel()
	dir, wasm := t.TempDir(), wat(t, "trouble")
	first := startFrom(t, dir, wasm)
	entry := filepath.Dir(first.meteredFile)
	description, _, _ := bytes.Cut(readSealed(entry, meteredFile), []byte("\n"))
	if err := writeSealed(entry, meteredFile, description, []byte("\n"), wasm); err != nil {
		t.Fatal(err)
	}
	p, err := Check(wasm, Options{CacheDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer closed(t, p)
	clear(wasm) // the caller may reuse it
	if err := p.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if p.Compilation().Cached || attemptOf(t, p, "b").Fuel == 0 {
		t.Errorf("it was not metered and compiled again: %+v", p.Compilation())
	}
}

func TestThePinnedWazeroLoadsOutlines(t *testing.T) {
	if !canUseOutlines() {
		t.Fatal("check that this wazero reads function bodies only to validate and compile them, and then change wazeroWithOutlines")
	}
	module, err := meter.Rewrite(wat(t, "trouble"), meter.Options{})
	if err != nil || len(outlineOf(module.Bytes)) >= len(module.Bytes) {
		t.Errorf("the outline is no smaller than the module: %v", err)
	}
}

func TestFillCache(t *testing.T) {
	t.Parallel()
	dir, wasm := t.TempDir(), wat(t, "trouble")
	if err := FillCache(t.Context(), wasm, Options{CacheDir: dir}); err != nil {
		t.Fatal(err)
	}
	filled := startFrom(t, dir, wasm)
	filled.want(t, filled, false, false)

	// A file in the place of a folder stops root too.
	for _, entry := range []string{filepath.Dir(filled.meteredFile), filepath.Dir(filepath.Dir(filled.codeFile))} {
		if err := errors.Join(os.RemoveAll(entry), os.WriteFile(entry, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := FillCache(t.Context(), wasm, Options{CacheDir: dir}); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "cannot be stored in "+dir) {
			t.Errorf("without room: got %v", err)
		}
		if s := startFrom(t, dir, wasm); s.fuel != filled.fuel {
			t.Errorf("without room: %d units, want %d", s.fuel, filled.fuel)
		}
		if err := os.Remove(entry); err != nil {
			t.Fatal(err)
		}
	}
}
