package compiled

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"parley/sdk/build"
)

// Parley returns the path of the parley binary of this checkout. The path is the same each time, so go build links only after a change.
func Parley(ctx context.Context) (string, error) {
	root, err := checkout()
	if err != nil {
		return "", err
	}
	binary, err := cachePath(sha256.Sum256([]byte(root)), "parley")
	if err != nil {
		return "", err
	}
	unlock, err := lock(binary)
	if err != nil {
		return "", err
	}
	defer unlock()
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", binary, "./cmd/runtime")
	cmd.Dir, cmd.Env = root, append(os.Environ(), "GOWORK=off") // a caller's workspace would replace the binary that other tests run
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build parley: %w\n%s", err, out)
	}
	return binary, nil
}

// Release returns the path of the parley binary of a commit in the history of this checkout. It is built once.
func Release(ctx context.Context, commit string) (string, error) {
	root, err := checkout()
	if err != nil {
		return "", err
	}
	binary, err := cachePath(sha256.Sum256([]byte(commit)), "parley")
	if err != nil {
		return "", err
	}
	unlock, err := lock(binary)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	source, err := os.MkdirTemp("", "parley-release-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(source) }()
	archive := filepath.Join(source, "source.tar")
	for _, command := range [][]string{
		{"git", "-C", root, "archive", "-o", archive, commit},
		{"tar", "-C", source, "-xf", archive},
		{"go", "-C", source, "build", "-buildvcs=false", "-o", binary + ".partial", "./cmd/runtime"},
	} {
		if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("build release %s, which must be in the git history: %w\n%s", commit, err, out)
		}
	}
	return binary, os.Rename(binary+".partial", binary)
}

// PluginFile returns the path of the module built from a Go plugin folder of this checkout. It is rebuilt when the folder, a package that it
// imports or the toolchain changes. Do not write to it or beside it.
func PluginFile(t testing.TB, folder string) string {
	t.Helper()
	key, err := pluginKey(folder)
	if err != nil {
		t.Fatal(err)
	}
	file, err := cachePath(key, "plugin.wasm")
	if err != nil {
		t.Fatal(err)
	}
	unlock, err := lock(file)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, err := os.Stat(file); err != nil {
		if err := build.Build(t.Context(), folder, file); err != nil { // it writes atomically
			t.Fatal(err)
		}
	}
	return file
}

// Plugin returns the contents of PluginFile.
func Plugin(t testing.TB, folder string) []byte {
	t.Helper()
	wasm, err := os.ReadFile(PluginFile(t, folder))
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

// cachePath creates the folder for a key and returns the path of a file in it.
func cachePath(key [sha256.Size]byte, name string) (string, error) {
	dir := filepath.Join(cmp.Or(Dir(), filepath.Join(os.TempDir(), fmt.Sprint("parley-tests-", os.Getuid()))), "builds", fmt.Sprintf("%x", key[:12]))
	return filepath.Join(dir, name), os.MkdirAll(dir, 0o700)
}

// checkout finds the root of the checkout that contains the working folder.
func checkout() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "internal", "testkit", "compiled")); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%s is not inside a checkout of Parley", start)
}
