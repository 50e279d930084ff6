//go:build unix

package pluginbuild

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/tier"
	"parley/internal/testkit/waysout"
	"parley/sdk/build"
)

const (
	marker      = waysout.Marker
	emptyModule = waysout.EmptyModule
	manifestOf  = waysout.Manifest
)

type texts = map[string]string

func untrustedBuilder(t *testing.T, dir string) waysout.Result {
	code, warning, err := CompileUntrusted(t.Context(), dir)
	if err != nil && !errors.Is(err, broker.ErrInvalid) {
		t.Fatal(err)
	}
	if err != nil {
		return waysout.Result{Said: warning + err.Error(), IsRejected: true}
	}
	return waysout.Result{Module: code, Said: warning}
}

// wantReachedIfTrusted shows that a way is real.
func wantReachedIfTrusted(t *testing.T, dir string) {
	t.Helper()
	if code, err := Compile(t.Context(), dir); !bytes.Contains(code, []byte(marker)) && !strings.Contains(fmt.Sprint(err), marker) && !waysout.HasRun(dir) {
		t.Errorf("a trusted build does not reach the marker either: %v", err)
	}
}

func TestAnUntrustedFolderIsCheckedBeforeItIsBuilt(t *testing.T) {
	t.Parallel()
	for name, w := range waysout.Unbuilt() {
		t.Run(name, func(t *testing.T) { w.Check(t, w.Create(t), untrustedBuilder) })
	}
}

func TestUntrustedGoReachesNothingOutside(t *testing.T) {
	tier.Slow(t)
	variables, requests := waysout.GoEnvironment(t)
	for name, value := range variables {
		t.Setenv(name, value)
	}
	for name, w := range waysout.Go() {
		t.Run(name, func(t *testing.T) {
			dir, before := w.Create(t), requests.Load()
			if w.Check(t, dir, untrustedBuilder); requests.Load() != before {
				t.Error("the build has called the module proxy")
			}
			if !w.IsAlwaysClosed {
				wantReachedIfTrusted(t, dir)
			}
		})
	}
}

func TestUntrustedGoGivesTheSameBytes(t *testing.T) {
	tier.Slow(t)
	t.Setenv("GOEXPERIMENT", "") // only a trusted build inherits it
	withOwnSDK := texts{
		"go.mod":             "module example.com/p\ngo 1.27\nrequire (\nparley v0.0.0\nexample.com/lib v1.0.0\n)\nreplace parley => ./parley\nreplace example.com/lib => ./lib\n",
		"main.go":            waysout.GoHandler(`import "example.com/lib"`, "lib.Text"),
		"lib/go.mod":         "module example.com/lib\n",
		"lib/lib.go":         "package lib\nconst Text = `inside`\n",
		"lib/unused_amd64.s": "",
	}
	for name, text := range build.Module() {
		withOwnSDK["parley/"+name] = string(text)
	}
	vendored := folder(t, withOwnSDK)
	if err := (tool{program: "go", dir: vendored, errors: complaintsScript}).run(t.Context(), "mod", "vendor"); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{folder(t, texts{"main.go": waysout.GoHandler(`import "os"`, "os.Args[0]")}), folder(t, withOwnSDK), vendored} {
		if want, err := Compile(t.Context(), dir); err != nil || !bytes.Equal(waysout.Way{}.Check(t, dir, untrustedBuilder), want) {
			t.Errorf("%s: another module, or %v", dir, err)
		}
	}
}

func TestUntrustedGoHasAMemoryLimit(t *testing.T) {
	t.Parallel()
	var limit bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", "ulimit -d")
	cmd.Stdout = &limit
	if err := runWithMemoryLimit(cmd, 64<<20); err != nil || limit.String() != "65536\n" {
		t.Errorf("got %q KiB, %v", &limit, err)
	}
}

func TestAnUntrustedPrebuiltModuleIsTheSame(t *testing.T) {
	t.Parallel()
	w := waysout.Way{
		Files: texts{"plugin.yaml": manifestOf + "module: m.wasm\nfiles: [data]", "dist/m.wasm": emptyModule, "data/a.txt": "a"},
		Links: texts{"m.wasm": "dist/m.wasm", "data/b.txt": "../data/a.txt", "stale": "absent"},
	}
	dir := w.Create(t)
	if want, err := Compile(t.Context(), dir); err != nil || !bytes.Equal(w.Check(t, dir, untrustedBuilder), want) {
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
	w := waysout.Way{Files: texts{"plugin.yaml": manifestOf + "module: m.wasm\nfiles: ['*/*/*/x']", "m.wasm": emptyModule}, Links: texts{}, Says: "search more than"}
	for i := range 100 {
		w.Links[fmt.Sprint("link", i)] = "."
	}
	w.Check(t, w.Create(t), untrustedBuilder)
}

func TestAnUntrustedFolderIsNoLink(t *testing.T) {
	t.Parallel()
	w := waysout.Way{Links: texts{"plugin": "../lib"}, Says: "it is a link"}
	dir := filepath.Join(w.Create(t), "plugin")
	w.Check(t, dir, untrustedBuilder)
	w.Check(t, dir+"/", untrustedBuilder)
}
