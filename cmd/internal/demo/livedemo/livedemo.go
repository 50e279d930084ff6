// Package livedemo runs a small shop with steady traffic and typical failures, so that the console has something to show.
package livedemo

import (
	"bytes"
	"context"
	_ "embed" // for the config file
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/server"
	"parley/plugins/examples"
)

//go:embed parley.yaml
var configFile []byte

// Run serves the shop on c until ctx ends. It builds a plugin first, which needs the Go toolchain, and calls ready once messages flow.
func Run(ctx context.Context, c *client.Client, ready func()) error {
	dir, err := os.MkdirTemp("", "parley-demo-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := writeSources(dir); err != nil {
		return err
	}
	file, err := config.Parse(filepath.Join(dir, "parley.yaml"), configFile)
	if err != nil {
		return err
	}
	s, err := server.Open(ctx, server.Options{Client: c, Config: file, Handlers: handlers(), Logger: slog.New(slog.DiscardHandler), Getenv: sampleEverything})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var tasks sync.WaitGroup
	for _, task := range []func() error{
		func() error { return s.Run(ctx) },
		func() error { return sendTraffic(ctx, s.Client()) },
		func() error { return sendCheckouts(ctx, s.Client()) },
		func() error { return startCanary(ctx, admin.New(c), filepath.Join(dir, "canary")) },
	} {
		tasks.Go(func() {
			if err := task(); err != nil {
				stop(err)
			}
		})
	}
	ready()
	tasks.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// sampleEverything replaces the environment, so that every message has a full trace and none is exported.
func sampleEverything(variable string) string {
	if variable == "OTEL_TRACES_SAMPLER" {
		return "always_on"
	}
	return ""
}

// writeSources writes two versions of the example github-triage. The canary accepts the webhooks that the stable one dead-letters.
func writeSources(dir string) error {
	stable, err := examples.Sources.ReadFile("github-triage/main.go")
	if err != nil {
		return err
	}
	canary := bytes.Replace(stable, []byte(`if hook.Repository.FullName == "" {`), []byte(`if hook.Repository.FullName == "" && event == "" {`), 1)
	for name, source := range map[string][]byte{"stable": stable, "canary": canary} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name, "main.go"), source, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func startCanary(ctx context.Context, a *admin.Admin, dir string) error {
	module, err := pluginbuild.Compile(ctx, dir)
	if err != nil {
		return err
	}
	_, err = a.DeployPlugin(broker.WithActor(ctx, "demo"), api.DeployRequest{Plugin: "github-triage", Module: module, Source: "github-triage v2", Canary: 0.25}, nil)
	return err
}
