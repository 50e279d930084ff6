//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// side is a release of Parley, or Extism. It has a folder of its own for binaries, plugins and caches.
type side struct {
	folder  string
	tree    string // the sources of its release
	builder *side  // of the modules that it loads
	env     []string
}

func (s *side) path(names ...string) string { return filepath.Join(s.folder, filepath.Join(names...)) }

// command has this side's caches. Go's build cache is the user's.
func (s *side) command(ctx context.Context, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), s.env...)
	return cmd
}

func (s *side) run(ctx context.Context, dir, program string, args ...string) (string, error) {
	output, err := s.command(ctx, dir, program, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, output)
	}
	return strings.TrimSpace(string(output)), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// prepareSides builds this tree, the baseline and Extism's loader, in that order.
func prepareSides(ctx context.Context, baseline, work string) ([]*side, error) {
	root, rootErr := filepath.Abs("..")
	work, workErr := filepath.Abs(work)
	goCache, goErr := new(side).run(ctx, ".", "go", "env", "GOCACHE")
	if err := errors.Join(rootErr, workErr, goErr, adoptOrphans()); err != nil {
		return nil, err
	}
	var sides []*side
	for _, name := range []string{"current", baseline, "extism"} {
		s := &side{folder: filepath.Join(work, name), tree: root}
		s.builder, s.env = s, []string{"XDG_CACHE_HOME=" + s.path("cache"), "GOCACHE=" + goCache, "GOFLAGS=", "CGO_ENABLED=0"}
		if err := os.MkdirAll(s.path("tree"), 0o700); err != nil {
			return nil, err
		}
		sides = append(sides, s)
	}
	current, earlier, peer := sides[0], sides[1], sides[2]
	earlier.tree, peer.builder = earlier.path("tree"), current
	if _, err := earlier.run(ctx, root, "sh", "-c", `git archive "$0" | tar -x -C "$1"`, baseline, earlier.tree); err != nil {
		return nil, err
	}
	loader := filepath.Join(root, "bench", "start", "loader", "main.go")
	_, err := peer.run(ctx, ".", "go", "build", "-trimpath", "-buildvcs=false", "-o", peer.path("loader"), "./start/extism")
	return sides, errors.Join(err, current.build(ctx, loader), earlier.build(ctx, loader))
}

// build makes the binaries runtime, which is parley, and loader from the side's tree.
func (s *side) build(ctx context.Context, loader string) error {
	source, err := os.ReadFile(loader)
	if err != nil {
		return err
	}
	if !exists(filepath.Join(s.tree, "internal", "model")) { // a baseline has its types in package broker
		source = bytes.Replace(source, []byte(`"parley/internal/model"`), []byte(`model "parley/broker"`), 1)
	}
	loader = s.path("loader.go")
	if err := os.WriteFile(loader, source, 0o600); err != nil {
		return err
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(s.tree, "cmd", "loader", "main.go"): loader}}) // it has only strings
	if err := os.WriteFile(s.path("overlay.json"), overlay, 0o600); err != nil {
		return err
	}
	_, err = s.run(ctx, s.tree, "go", "build", "-trimpath", "-buildvcs=false", "-overlay", s.path("overlay.json"), "-o", s.folder, "./cmd/runtime", "./cmd/loader")
	return err
}

// project copies a folder of bench/guests once, and adds what a user's project would have.
func (s *side) project(ctx context.Context, guest string) (string, error) {
	dir := s.path("plugins", guest)
	if exists(dir) {
		return dir, nil
	}
	if _, err := s.run(ctx, ".", "sh", "-c", `mkdir -p "$1" && tar -c -C "guests/$0" --exclude node_modules . | tar -x -C "$1"`, guest, dir); err != nil {
		return "", err
	}
	script := `sed "s/^module .*/module measured/" "$0/go.mod" >go.mod && cp "$0/go.sum" .`
	switch {
	case strings.HasSuffix(guest, "-ts"):
		script = "npm ci --prefer-offline --no-audit --no-fund --ignore-scripts"
	case strings.HasSuffix(guest, "-rs"):
		script = `cp "$0/sdk/rust/src/parley.rs" src`
	}
	if _, err := s.run(ctx, dir, "sh", "-c", script, s.tree); err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}

func (s *side) buildModule(ctx context.Context, guest string) error {
	dir, err := s.project(ctx, guest)
	if err == nil {
		_, err = s.run(ctx, dir, s.path("runtime"), "plugin", "build", ".", "--out", s.path(guest+".wasm"))
	}
	return err
}

// module builds a plugin once.
func (s *side) module(ctx context.Context, guest string) (path string, err error) {
	if path = s.path(guest + ".wasm"); !exists(path) {
		err = s.buildModule(ctx, guest)
	}
	return path, err
}
