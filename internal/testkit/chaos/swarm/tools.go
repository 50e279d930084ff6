package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/testkit/chaos/rig"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/sdk/build"
)

// tools are what all seeds share.
type tools struct {
	dir      string
	parley   string // the command, for runs with plugins
	release  string // the same of lastRelease
	postgres *pgtest.Server
}

func (w *tools) module(variant string) string { return filepath.Join(w.dir, variant+".wasm") }

func (w *tools) secretFile() string { return filepath.Join(w.dir, "secret") }

// withFiles ends the name of a variant that has packed files.
const withFiles = "-files"

// prepare builds and starts what the plans need.
func (w *tools) prepare(t *rig.TB, plans []*plan) (err error) {
	anyHas := func(feature string) bool {
		return slices.ContainsFunc(plans, func(p *plan) bool { return p.has[feature] })
	}
	if w.dir = t.TempDir(); anyHas("database") {
		w.postgres = pgtest.Start(t, "max_connections=1500")
	}
	if !anyHas("plugin") {
		return nil
	}
	if w.parley == "" {
		if w.parley, err = compiled.Parley(t.Ctx); err != nil {
			return err
		}
	}
	if w.release == "" && anyHas("release") {
		if w.release, err = compiled.Release(t.Ctx, lastRelease); err != nil {
			return err
		}
	}
	variants := []string{"MA", "WA"}
	if anyHas("deploy") {
		variants = append(variants, "WB")
	}
	if err := w.buildModules(t, variants); err != nil {
		return err
	}
	if anyHas("release") {
		err = w.compileModules(t, w.release, variants)
	}
	return errors.Join(err, w.compileModules(t, w.parley, variants))
}

func (w *tools) buildModules(t *rig.TB, variants []string) error {
	folder, err := exec.CommandContext(t.Ctx, "go", "list", "-f", "{{.Dir}}", "parley/internal/testkit/chaos/swarm").Output()
	if err != nil {
		return fmt.Errorf("find the plugin's source; run this inside the checkout: %w", err)
	}
	if err := build.Build(t.Ctx, filepath.Join(strings.TrimSpace(string(folder)), "testdata", "plugin"), w.module("MA")); err != nil {
		return err
	}
	code, err := os.ReadFile(w.module("MA"))
	for _, variant := range variants {
		patched := bytes.Replace(code, []byte("swarm variant MA"), []byte("swarm variant "+variant), 1)
		err = errors.Join(err, os.WriteFile(w.module(variant), patched, 0o600), w.packFiles(t, variant))
	}
	return errors.Join(err, os.WriteFile(w.secretFile(), []byte("swarm secret"), 0o600))
}

// packFiles makes a copy of a module with a file that names its version, so that an attempt can tell whether it has its own version's files.
func (w *tools) packFiles(t *rig.TB, variant string) error {
	dir := t.TempDir()
	manifest := fmt.Appendf(nil, "name: swarm\nmodule: %q\nfiles: [version]\n", w.module(variant))
	err := errors.Join(os.WriteFile(filepath.Join(dir, "plugin.yaml"), manifest, 0o600), os.WriteFile(filepath.Join(dir, "version"), []byte(variant[1:]), 0o600))
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(t.Ctx, w.parley, "plugin", "build", dir, "--out", w.module(variant+withFiles)).CombinedOutput(); err != nil {
		return fmt.Errorf("pack files: %w\n%s", err, out)
	}
	return nil
}

// compileModules fills the cache of native code, or else the first hosts would all compile the same modules at once.
func (w *tools) compileModules(t *rig.TB, binary string, variants []string) error {
	var queues, plugins string
	for _, variant := range variants {
		queues += fmt.Sprintf("{name: %s, jobs: {}},", variant)
		plugins += fmt.Sprintf("{name: %s, queue: %[1]s, source: %q},", variant, w.module(variant))
	}
	file := filepath.Join(w.dir, "compile.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "host: {cache: %q}\nqueues: [%s]\nplugins: [%s]\n", compiled.Dir(), queues, plugins), 0o600); err != nil {
		return err
	}
	server := redistest.Start(t)
	defer server.Kill(t)
	host := &rig.Host{Binary: binary, Args: []string{"serve", "-f", file, "--redis", server.URL()}}
	if err := host.Start(t.Ctx); err != nil {
		return err
	}
	defer host.Kill()
	for _, queue := range variants { // a host is ready before its plugins are
		body := `{"Action": {}, "Calls": [{"Kind": "step", "Action": {}}]}`
		if out, err := exec.CommandContext(t.Ctx, binary, "job", "start", queue, "--body", body, "--wait", "10m", "--redis", server.URL()).CombinedOutput(); err != nil {
			return fmt.Errorf("run a job on the plugin: %w\n%s\n%s", err, out, host.LastLines())
		}
	}
	return nil
}
