//go:build compat

package compat

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

var candidate = flag.String("candidate", "", "test this commit instead of the working tree")

// build is one version of Parley, checked out and compiled on first use.
type build struct {
	name                                                      string
	format                                                    int // the latest storage format that a release supports
	source, binary, plugin, sqlPlugin, connected, nodeProject func() (string, error)
}

// To add a release, name its commit here.
var (
	first    = release("0b9ef68", 1)
	third    = release("bcae6ed7", 2)
	fourth   = release("cf3bcd95", 4)
	fifth    = release("9b772af9", 4)
	releases = []*build{first, release("eba9ce2", 1), third, fourth, fifth}
	current  = newBuild("current", func() (string, error) {
		if *candidate != "" {
			return checkOut(*candidate)
		}
		return filepath.Abs("..")
	})
)

func release(commit string, format int) *build {
	b := newBuild(commit, func() (string, error) { return checkOut(commit) })
	b.format = format
	return b
}

func (b *build) isRelease() bool { return b.format > 0 }

func newBuild(name string, source func() (string, error)) *build {
	b := &build{name: name, source: sync.OnceValues(source)}
	b.binary = sync.OnceValues(func() (string, error) { return b.compile("parley", "go", "build", "-buildvcs=false", "./cmd/runtime") })
	b.nodeProject = sync.OnceValues(b.installNodeClient)
	b.connected = sync.OnceValues(func() (string, error) {
		source, err := filepath.Abs("testdata/connected/main.go")
		if err != nil {
			return "", err
		}
		return b.compile("connected", "go", "build", "-buildvcs=false", source)
	})
	b.sqlPlugin = sync.OnceValues(func() (string, error) { return b.compilePlugin("bank.wasm", "./internal/chaos/testdata/bank") })
	b.plugin = sync.OnceValues(func() (string, error) {
		testdata, err := b.cliTestdata()
		if err != nil {
			return "", err
		}
		return b.compilePlugin("forward.wasm", testdata+"/forward")
	})
	return b
}

func (b *build) compilePlugin(name, path string) (string, error) {
	return b.compile(name, "env", "GOOS=wasip1", "GOARCH=wasm", "go", "build", "-buildvcs=false", "-buildmode=c-shared", path)
}

// compile runs a go build command that ends with a package. The output stays in the source tree, so that the next run skips the link.
func (b *build) compile(name string, command ...string) (string, error) {
	dir, err := b.source()
	if err != nil {
		return "", err
	}
	out, last := filepath.Join(dir, "bin", "compat", name), len(command)-1
	return out, runIn(dir, append(command[:last:last], "-o", out, command[last])...)
}

// checkOut extracts a commit, always to the same folder: the path is part of the keys of Go's build cache.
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

func eachRelease(t *testing.T, test func(t *testing.T, old *build)) { eachOf(t, releases, test) }

// eachReleaseBelow is for the releases that lack a storage format.
func eachReleaseBelow(t *testing.T, format int, test func(t *testing.T, old *build)) {
	eachOf(t, slices.DeleteFunc(slices.Clone(releases), func(b *build) bool { return b.format >= format }), test)
}

func eachOf(t *testing.T, builds []*build, test func(t *testing.T, old *build)) {
	t.Parallel()
	for _, old := range builds {
		t.Run(old.name, func(t *testing.T) {
			t.Parallel()
			test(t, old)
		})
	}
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
