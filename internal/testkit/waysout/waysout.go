// Package waysout has plugin folders that refer to something outside themselves, which an untrusted build must not reach. All that they refer
// to is set up by the test, and has Marker in it.
package waysout

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	// Marker is in every file and variable outside a folder.
	Marker = "MARKER7f3a"
	// EmptyModule is the shortest WebAssembly module.
	EmptyModule = "\x00asm\x01\x00\x00\x00"
	// Manifest begins a plugin.yaml.
	Manifest = "name: p\nabi: 1\n"
)

type texts = map[string]string

// Way is a folder that tries to reach the marker. In its files and links, OUT stands for the folder above it.
type Way struct {
	Files, Links   map[string]string
	Says           string // "" if it builds
	IsAlwaysClosed bool   // a trusted build does not reach the marker either
}

// Result is the outcome of an untrusted build.
type Result struct {
	Module     []byte
	Said       string // its warnings and its error
	IsRejected bool
}

func write(t *testing.T, dir string, files texts) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
}

// Create returns the plugin's folder.
func (w Way) Create(t *testing.T) string {
	root := t.TempDir()
	write(t, root, texts{
		"private.txt": Marker, "private.json": `"` + Marker + `"`, "private.wasm": EmptyModule + "\x00\x0b\x0a" + Marker,
		"private.map":   `{"version": 3, "sources": ["` + Marker + `"], "names": [], "mappings": "AAAA"}`,
		"settings.json": `{"compilerOptions": {"jsxFactory": "` + Marker + `"}}`, "private.yaml": Marker + ": 1",
		"lib/index.js": `module.exports = "` + Marker + `"`, "lib/" + Marker + ".js": "", "p/.keep": "",
		"golib/go.mod": "module " + privateModule + "\n", "golib/lib.go": privateSource, "private.h": Marker + " AX\n",
	})
	dir := filepath.Join(root, "p")
	for name, text := range w.Files {
		write(t, dir, texts{name: strings.ReplaceAll(text, "OUT", root)})
	}
	for name, target := range w.Links {
		if err := os.Symlink(strings.ReplaceAll(target, "OUT", root), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// HasRun reports whether a program of the folder has run.
func HasRun(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "..", "ran"))
	return err == nil
}

// Check builds the folder that Create has returned, and returns the module.
func (w Way) Check(t *testing.T, dir string, build func(t *testing.T, dir string) Result) []byte {
	t.Helper()
	r := build(t, dir)
	if bytes.Contains(r.Module, []byte(Marker)) || strings.Contains(r.Said, Marker) || strings.Contains(r.Said, "parley-build-") {
		t.Errorf("the module or this text has something from outside: %s", r.Said)
	}
	if (w.Says != "") != r.IsRejected || !strings.Contains(r.Said, w.Says) {
		t.Errorf("got %q, want %q", r.Said, w.Says)
	}
	if HasRun(dir) {
		t.Error("a program of the folder has run")
	}
	return r.Module
}
