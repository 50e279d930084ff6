package build

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

// toolchain runs the go command. The zero value uses the one on PATH.
type toolchain struct {
	goroot string

	// Only CompileConfined sets these.
	confinedEnv []string // in place of this process's
	runConfined func(*exec.Cmd) error
}

func (t *toolchain) isConfined() bool { return t.runConfined != nil }

// run returns the standard output of the go command in dir.
func (t *toolchain) run(ctx context.Context, dir string, args ...string) ([]byte, error) {
	program, env, debug, run := "go", os.Environ(), os.Getenv("GODEBUG"), (*exec.Cmd).Run
	if t.isConfined() {
		env, debug, run = slices.Clone(t.confinedEnv), "", t.runConfined
	}
	env = append(env, "GOOS=wasip1", "GOARCH=wasm", "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=")
	// Go's index of imports and build tags goes by sizes and times, so it would miss an edit that keeps both.
	env = append(env, "GODEBUG="+debug+",goindex=0")
	if t.goroot != "" {
		program, env = filepath.Join(t.goroot, "bin", "go"), append(env, "GOROOT="+t.goroot, "GOTOOLCHAIN=local")
	}
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, env, &stdout, &stderr
	err := run(cmd)
	switch {
	case err == nil:
		return stdout.Bytes(), nil
	case errors.Is(err, exec.ErrNotFound):
		return nil, ErrNoToolchain
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case t.isConfined() && missingPackage.Match(stderr.Bytes()):
		return nil, errors.New(firstLines(stderr.String(), err) + "; an untrusted build downloads nothing and sees only the folder, so have its author " +
			"require and replace the SDK in go.mod as parley plugin new does, and run parley plugin sdk and go mod vendor. " +
			"Only if the code is your own, make the module with parley plugin build, and deploy that with --file")
	case bytes.Contains(stderr.Bytes(), []byte("no required module provides package")):
		return nil, errors.New(firstLines(stderr.String(), err) + "; a plugin's build ignores go.work, so a local module needs a require and a replace in go.mod")
	}
	if library := unportedLibrary.FindSubmatch(stderr.Bytes()); library != nil {
		return nil, fmt.Errorf("the library %s%s does not compile for wasip1, the platform of plugins; use a version or another library that supports it, "+
			"or run that work in a native handler: %s", library[1], library[2], firstLines(stderr.String(), err))
	}
	return nil, errors.New(firstLines(stderr.String(), err))
}

var missingPackage = regexp.MustCompile(`no required module provides|GOPROXY=off|missing go.sum entry|inconsistent vendoring|is not in std`)

// unportedLibrary finds a package of another module that lacks a declaration, or all of its files, on this platform.
var unportedLibrary = regexp.MustCompile(`(?m)^# (\S+)\n.*(?:@v\d|vendor[/\\]).*\.go:\d+:\d+: undefined: |imports (\S+): build constraints exclude all Go files in .*(?:@v\d|vendor[/\\])`)

// patchableRoot returns a GOROOT whose files an overlay may replace. Go forbids that in the module cache, where it keeps the toolchains
// that it downloads, so t switches to a link in temp for those. The cache is not modified.
func (t *toolchain) patchableRoot(ctx context.Context, dir, temp string) (string, error) {
	out, err := t.run(ctx, dir, "env", "-json", "GOROOT", "GOMODCACHE")
	if err != nil {
		return "", err
	}
	var env struct{ GOROOT, GOMODCACHE string }
	if err := json.Unmarshal(out, &env); err != nil {
		return "", err
	}
	relative, err := filepath.Rel(env.GOMODCACHE, env.GOROOT)
	isInCache := err == nil && filepath.IsLocal(relative)
	if !isInCache {
		return env.GOROOT, nil
	}
	t.goroot = filepath.Join(temp, "goroot")
	if err := os.Symlink(env.GOROOT, t.goroot); err != nil { // on Windows it takes a privilege
		return t.goroot, os.CopyFS(t.goroot, os.DirFS(env.GOROOT))
	}
	return t.goroot, nil
}
