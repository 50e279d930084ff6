//go:build compat

package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"parley/internal/testkit/compiled"
)

var candidate = flag.String("candidate", "", "test this commit instead of the working tree")

// build is one version of Parley, checked out and compiled on first use.
type build struct {
	name                                                                                                 string
	format                                                                                               int  // the latest storage format that a release supports
	isExcluded                                                                                           bool // by the flag -releases
	source, binary, plugin, sqlPlugin, workflowPlugin, tenantPlugin, batchPlugin, connected, nodeProject func() (string, error)
}

var current = newBuild("current", func() (string, error) {
	if *candidate != "" {
		return checkOut(*candidate)
	}
	return filepath.Abs("..")
})

func release(commit string, format int) *build {
	b := newBuild(commit, func() (string, error) { return checkOut(commit) })
	b.format = format
	return b
}

func (b *build) isRelease() bool { return b.format > 0 }

func newBuild(name string, source func() (string, error)) *build {
	b := &build{name: name}
	b.source = sync.OnceValues(func() (string, error) {
		if b.isExcluded {
			return "", fmt.Errorf("the test needs release %s, which -releases=%s excludes", name, *selection)
		}
		return source()
	})
	b.binary = sync.OnceValues(b.compileParley)
	b.nodeProject = sync.OnceValues(b.installNodeClient)
	b.connected = sync.OnceValues(func() (string, error) {
		source, err := filepath.Abs("testdata/connected")
		if err != nil {
			return "", err
		}
		protocol := "protocol.go"
		dir, _ := b.source() // compile reports its error
		if _, missing := os.Stat(filepath.Join(dir, "internal", "model")); missing != nil {
			protocol = "oldprotocol.go"
		}
		return b.compile("connected", "go", "build", "-buildvcs=false", filepath.Join(source, "main.go"), filepath.Join(source, protocol))
	})
	b.sqlPlugin, b.workflowPlugin, b.tenantPlugin = b.testdataPlugin("bank"), b.testdataPlugin("workflow"), b.testdataPlugin("tenant")
	b.batchPlugin = b.testdataPlugin("batch")
	b.plugin = sync.OnceValues(func() (string, error) {
		testdata, err := b.cliTestdata()
		if err != nil {
			return "", err
		}
		return b.compilePlugin("forward.wasm", testdata+"/forward")
	})
	return b
}

// compileParley shares its binaries with the other suites and the swarm.
func (b *build) compileParley() (string, error) {
	switch _, err := b.source(); {
	case err != nil:
		return "", err
	case b.isRelease():
		return compiled.Release(context.Background(), b.name)
	case *candidate != "":
		return compiled.Release(context.Background(), *candidate)
	}
	return compiled.Parley(context.Background())
}

// testdataPlugin compiles a program of testdata with the SDK of b, on first use.
func (b *build) testdataPlugin(name string) func() (string, error) {
	return sync.OnceValues(func() (string, error) {
		source, err := filepath.Abs(filepath.Join("testdata", name, "main.go"))
		if err != nil {
			return "", err
		}
		return b.compilePlugin(name+".wasm", source)
	})
}

// compilePlugin uses the flags of sdk/build, so that the standard library is compiled for WebAssembly only once.
func (b *build) compilePlugin(name, path string) (string, error) {
	return b.compile(name, "env", "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0", "GOFLAGS=",
		"go", "build", "-buildvcs=false", "-buildmode=c-shared", "-trimpath", "-ldflags=-w", path)
}

// compile runs a go build command. The output stays in the source tree, so that the next run skips the link.
func (b *build) compile(name string, command ...string) (string, error) {
	dir, err := b.source()
	if err != nil {
		return "", err
	}
	out := filepath.Join(dir, "bin", "compat", name)
	return out, runIn(dir, slices.Insert(command, slices.Index(command, "build")+1, "-o", out)...)
}

// checkOut extracts a commit, always to the same folder, where later runs find what was built from it.
func checkOut(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "parley-releases", commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	partial := fmt.Sprint(dir, ".", os.Getpid())
	if err := os.MkdirAll(partial, 0o755); err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(partial) }()
	archive := filepath.Join(partial, "source.tar")
	if err := runIn("..", "git", "archive", "-o", archive, commit); err != nil {
		return "", fmt.Errorf("release %s must be in the git history (in a shallow clone: git fetch --unshallow): %w", commit, err)
	}
	if err := errors.Join(runIn(partial, "tar", "-xf", archive), os.Remove(archive)); err != nil {
		return "", err
	}
	return dir, os.Rename(partial, dir)
}

func runIn(dir string, command ...string) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", command, err, out)
	}
	return nil
}

func need(t *testing.T, path func() (string, error)) string {
	t.Helper()
	p, err := path()
	check(t, err)
	return p
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return content
}

// cliTestdata is the testdata folder of the command line, relative to the source. Releases have had it in three places.
func (b *build) cliTestdata() (string, error) {
	dir, err := b.source()
	for _, cli := range []string{"./cmd/internal/cli", "./internal/cli"} {
		if _, missing := os.Stat(filepath.Join(dir, cli)); missing == nil {
			return cli + "/testdata", err
		}
	}
	return "./cmd/runtime/testdata", err
}

// codeCache is where hosts keep the machine code of a release's modules.
func (b *build) codeCache(t *testing.T) string {
	return filepath.Join(need(t, b.source), "bin", "compat", "cache")
}
