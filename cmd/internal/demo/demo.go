// Package demo shows Parley on an embedded broker: real webhooks and their dead letters, a poison message and its trace, the deploy of a fix,
// and a cron timer. Each figure that it prints is compared with one that was counted another way, and a wrong one fails the demo.
// For the console, the same shop then goes on with steady traffic and typical failures.
package demo

import (
	"context"
	_ "embed" // for the config file
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/server"
	"parley/internal/system/sleep"
	"parley/tracing"
)

// The names in configFile.
const (
	hooks        = "hooks"
	triaged      = "triaged"
	inventory    = "inventory" // a queue, and the plugin on it
	workstations = "workstations"
	workstation  = "Workstation"
	warehouse    = "Warehouse"
	triage       = "github-triage"
)

//go:embed parley.yaml
var configFile []byte

// timeout bounds each wait. A deploy compiles a module, perhaps on a busy machine.
const timeout = 2 * time.Minute

type demo struct {
	story
	client *client.Client
	broker *redisbroker.Broker // of client
	spans  firstAttempts
	server *server.Server
	folder string // for sources and modules
	fix    []byte // the second version of the plugin inventory

	poisoned broker.Message  // the request that turns the queue OFF
	waiting  broker.Endpoint // whose request arrives meanwhile
}

// Run prints the demo to out, and returns an error if anything failed, or a figure was wrong. cache is the folder for compiled plugins, or "" for
// the default. If onLive is set, Run calls it after the story, and sends traffic until ctx ends.
func Run(ctx context.Context, c *client.Client, out io.Writer, cache string, onLive func()) (err error) {
	start := time.Now()
	d := &demo{story: story{w: out}, client: c, broker: inclient.Store(c)}
	if d.folder, err = os.MkdirTemp("", "parley-demo-"); err != nil {
		return fmt.Errorf("temporary folder: %w", err)
	}
	defer func() { d.note("failed to remove the temporary folder", os.RemoveAll(d.folder)) }()
	if err := d.openHost(ctx, cache); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- d.server.Run(running) }()
	defer func() {
		stop()
		err = errors.Join(err, <-ended)
	}()
	for _, step := range []func(context.Context) error{d.webhooks, d.poison, d.trace, d.endWithError, d.deployFix, d.cronTimer, d.audit} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := d.conclude(time.Since(start)); err != nil {
		return err
	}
	if onLive != nil {
		return d.goLive(ctx, onLive)
	}
	d.say("Next, watch live traffic in the web console: parley demo --console (in a clone: make demo DEMO=--console)")
	return d.err
}

func (d *demo) openHost(ctx context.Context, cache string) error {
	d.say("Compiling three Go plugins to WebAssembly. The first run takes about a minute.")
	if err := d.buildPlugins(ctx); err != nil {
		return err
	}
	file, err := config.Parse(filepath.Join(d.folder, "parley.yaml"), configFile)
	if err != nil {
		return err
	}
	file.Host.Cache = cache
	d.say("Starting a host on an embedded broker.")
	d.server, err = server.Open(ctx, server.Options{
		Client: d.client, Config: file, Handlers: handlers(), Logger: slog.New(slog.DiscardHandler),
		Telemetry: tracing.PipelineOptions{Exporter: &d.spans}, Getenv: sampleEverything,
	})
	return err
}

// sampleEverything replaces the environment, so that every message has a full trace, and no OTEL_ variable redirects it.
func sampleEverything(variable string) string {
	if variable == "OTEL_TRACES_SAMPLER" {
		return "always_on"
	}
	return ""
}

// audit compares all keys with the counters. It prints nothing.
func (d *demo) audit(ctx context.Context) error {
	report, err := d.broker.Audit(ctx)
	d.check("the differences in the audit", report.Differences, "[]")
	return err
}

// awaitQueue returns a queue once it meets the condition.
func (d *demo) awaitQueue(ctx context.Context, name, state string, condition func(broker.QueueInfo) bool) (queue broker.QueueInfo, err error) {
	err = until(ctx, "queue "+name+" to be "+state, func() (bool, error) {
		queue, err = d.broker.Queue(ctx, name)
		return condition(queue), err
	})
	return queue, err
}

func until(ctx context.Context, what string, condition func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		if holds, err := condition(); holds || err != nil {
			return err
		}
		if !sleep.For(ctx, 10*time.Millisecond) {
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		}
	}
}
