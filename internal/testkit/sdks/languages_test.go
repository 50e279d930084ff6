//go:build sdks

package sdks

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
)

// language is one whose handler the suite runs.
type language struct {
	name    string // of its folder in testdata
	command bool   // its handler is a WASI command: it can answer, fail, and nothing else
	sdk     string // folder of its SDK, which is a plugin itself; "" when there is none to be copied
	main    string // what the handler of the suite takes the place of there
	module  func() ([]byte, error)
}

var languages = []*language{
	{name: "go"},
	{name: "command", command: true},
	{name: "c", sdk: "../../../sdk/c", main: "main.c"},
	{name: "rust", sdk: "../../../sdk/rust", main: "src/lib.rs"},
	{name: "zig", sdk: "../../../sdk/zig", main: "main.zig"},
	{name: "assemblyscript", sdk: "../../../sdk/assemblyscript", main: "assembly/index.ts"},
	{name: "typescript", sdk: "../../../sdk/typescript/example", main: "handler.ts"},
}

var built string // a folder for what is built

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "sdks-test-")
	if err != nil {
		panic(err)
	}
	built = dir
	for _, l := range languages {
		l.module = sync.OnceValues(l.build)
	}
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// build compiles the handler of the suite as a user's plugin is compiled.
func (l *language) build() ([]byte, error) {
	own := filepath.Join("testdata", l.name)
	if l.command {
		return buildCommand(own)
	}
	if l.sdk == "" {
		return pluginbuild.Compile(context.Background(), own)
	}
	dir := filepath.Join(built, l.name)
	if err := os.CopyFS(dir, os.DirFS(l.sdk)); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(own, filepath.Base(l.main)))
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, l.main), text, 0o600); err != nil {
		return nil, err
	}
	return pluginbuild.Compile(context.Background(), dir)
}

// each runs a test for the handler of every language.
func each(t *testing.T, test func(t *testing.T, l *language, wasm []byte)) {
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			wasm, err := l.module()
			if err != nil {
				t.Fatal(err)
			}
			test(t, l, wasm)
		})
	}
}

// load makes a plugin that is closed at the end of the test.
func load(t testing.TB, wasm []byte, opts guest.Options) *guest.Plugin {
	t.Helper()
	opts.CacheDir = compiled.Dir()
	opts.Name = strings.ReplaceAll(t.Name(), "/", " ")
	p, err := guest.Load(t.Context(), wasm, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}
