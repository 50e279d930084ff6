//go:build unix

package pluginbuild

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/broker"
)

const (
	// marker is in every file and variable outside an untrusted folder.
	marker      = "MARKER7f3a"
	emptyModule = "\x00asm\x01\x00\x00\x00"
	manifestOf  = "name: p\nabi: 1\n"
)

// wayOut is a folder that tries to reach the marker. In its files and links, OUT stands for the folder above it.
type wayOut struct {
	files, links map[string]string
	says         string // "" if it builds
}

// create returns the plugin's folder.
func (w wayOut) create(t *testing.T) string {
	root := folder(t, map[string]string{
		"private.txt": marker, "private.json": `"` + marker + `"`, "private.wasm": emptyModule + "\x00\x0b\x0a" + marker,
		"private.map":   `{"version": 3, "sources": ["` + marker + `"], "names": [], "mappings": "AAAA"}`,
		"settings.json": `{"compilerOptions": {"jsxFactory": "` + marker + `"}}`, "private.yaml": marker + ": 1",
		"lib/index.js": `module.exports = "` + marker + `"`, "lib/" + marker + ".js": "", "p/.keep": "",
	})
	dir := filepath.Join(root, "p")
	for name, text := range w.files {
		path := filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(strings.ReplaceAll(text, "OUT", root)), 0o700))
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, target := range w.links {
		if err := os.Symlink(strings.ReplaceAll(target, "OUT", root), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func (w wayOut) check(t *testing.T, dir string) []byte {
	t.Helper()
	code, warning, err := CompileUntrusted(t.Context(), dir)
	said := warning
	if err != nil {
		said += err.Error()
	}
	if bytes.Contains(code, []byte(marker)) || strings.Contains(said, marker) || strings.Contains(said, "parley-build-") {
		t.Errorf("the module or this text has something from outside: %s", said)
	}
	if (w.says != "") != errors.Is(err, broker.ErrInvalid) || !strings.Contains(said, w.says) || w.says == "" && err != nil {
		t.Errorf("got %v, want %q", err, w.says)
	}
	if _, err := os.Stat(filepath.Join(dir, "..", "ran")); err == nil {
		t.Error("a program of the folder has run")
	}
	return code
}

type texts = map[string]string

// These need no compiler.
func TestAnUntrustedFolderIsCheckedBeforeItIsBuilt(t *testing.T) {
	t.Parallel()
	const outside = "leads outside the folder"
	prebuilt := texts{"plugin.yaml": manifestOf + "module: m.wasm"}
	withFiles := func(list string) texts {
		return texts{"plugin.yaml": manifestOf + "module: m.wasm\nfiles: [" + list + "]", "m.wasm": emptyModule}
	}
	for name, w := range map[string]wayOut{
		"a relative module":     {texts{"plugin.yaml": manifestOf + "module: ../private.wasm"}, nil, "is outside the plugin's folder"},
		"an absolute module":    {texts{"plugin.yaml": manifestOf + "module: OUT/private.wasm"}, nil, "is outside the plugin's folder"},
		"a linked module":       {prebuilt, texts{"m.wasm": "../private.wasm"}, outside},
		"an absolute link":      {prebuilt, texts{"m.wasm": "OUT/private.wasm"}, outside},
		"a link to nothing":     {prebuilt, texts{"m.wasm": "../absent"}, outside},
		"a chain of links":      {prebuilt, texts{"here": ".", "m.wasm": "here/../private.wasm"}, outside},
		"a cycle of links":      {prebuilt, texts{"m.wasm": "m.wasm"}, "leads to itself"},
		"a linked manifest":     {nil, texts{"plugin.yaml": "../private.yaml"}, outside},
		"packed files":          {withFiles("../private.txt"), nil, "private.txt"},
		"absolute packed files": {withFiles("OUT/private.txt"), nil, "private.txt"},
		"a packed link":         {withFiles("lib"), texts{"lib": "../lib"}, outside},
		"its own asc":           {texts{"handler.ts": "", "asconfig.json": "", "node_modules/.bin/asc": "#!/bin/sh\ntouch OUT/ran"}, nil, "its own asc"},
		"Go":                    {texts{"handler.ts": "", "main.go": ""}, nil, "is in Go"},
		"Rust":                  {texts{"Cargo.toml": ""}, nil, "build scripts"},
		"C":                     {texts{"main.c": ""}, nil, "#include"},
		"Zig":                   {texts{"main.zig": ""}, nil, "is in Zig"},
	} {
		t.Run(name, func(t *testing.T) { w.check(t, w.create(t)) })
	}
}

func TestAnUntrustedPrebuiltModuleIsTheSame(t *testing.T) {
	t.Parallel()
	w := wayOut{
		files: texts{"plugin.yaml": manifestOf + "module: m.wasm\nfiles: [data]", "dist/m.wasm": emptyModule, "data/a.txt": "a"},
		links: texts{"m.wasm": "dist/m.wasm", "data/b.txt": "../data/a.txt", "stale": "absent"},
	}
	dir := w.create(t)
	if want, err := Compile(t.Context(), dir); err != nil || !bytes.Equal(w.check(t, dir), want) {
		t.Errorf("another module, or %v", err)
	}
}

func wantLimit(t *testing.T, limits untrustedLimits, dir, says string) {
	t.Helper()
	if _, _, err := limits.compile(t.Context(), dir); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want %q", err, says)
	}
}

func TestUntrustedInputIsLimited(t *testing.T) {
	t.Parallel()
	dir := folder(t, texts{"a": "", "b": ""})
	wantLimit(t, untrustedLimits{entries: 1, time: time.Hour}, dir, "more than 1 files")
	if err := os.Truncate(filepath.Join(dir, "b"), defaultUntrustedLimits.bytes+1); err != nil {
		t.Fatal(err)
	}
	wantLimit(t, defaultUntrustedLimits, dir, "with b it is larger than 512 MiB")
	if err := syscall.Mkfifo(filepath.Join(dir, "a pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantLimit(t, defaultUntrustedLimits, dir, "a pipe is neither a file nor a folder")
	wantLimit(t, untrustedLimits{entries: 9}, dir, "took longer than 0s")
	wantLimit(t, defaultUntrustedLimits, folder(t, texts{strings.Repeat("d/", maxUntrustedDepth) + "a": ""}), "more than 64 deep")
}

func TestAPatternThroughLinksEnds(t *testing.T) {
	t.Parallel()
	w := wayOut{texts{"plugin.yaml": manifestOf + "module: m.wasm\nfiles: ['*/*/*/x']", "m.wasm": emptyModule}, texts{}, "search more than"}
	for i := range 100 {
		w.links[fmt.Sprint("link", i)] = "."
	}
	w.check(t, w.create(t))
}

func TestAnUntrustedFolderIsNoLink(t *testing.T) {
	t.Parallel()
	w := wayOut{links: texts{"plugin": "../lib"}, says: "it is a link"}
	dir := filepath.Join(w.create(t), "plugin")
	w.check(t, dir)
	w.check(t, dir+"/")
}
