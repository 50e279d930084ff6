// Package demo shows Parley on an embedded broker: real webhooks and their dead letters, a poison message and its trace, the deploy of a fix,
// and a cron timer. Each figure that it prints is compared with one that was counted another way, and a wrong one fails the demo.
package demo

import (
	"context"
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
	"parley/internal/server"
	"parley/tracing"
)

const namespace = "demo"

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

// configFile takes the folder of compiled code. The demo itself reads the queue workstations.
const configFile = `
host: {cache: %q, drain: 5s}
queues:
  - {name: hooks, max_delivery_count: 3, retry: {initial: 0s}}
  - {name: triaged}
  - {name: inventory, on_dead_letter: end}
  - {name: workstations, on_dead_letter: end}
services:
  - {name: Workstation, queue: workstations}
  - {name: Warehouse, queue: inventory, contracts: [DEFAULT]}
plugins:
  - {name: github-triage, source: github-triage.wasm, queue: hooks}
  - {name: inventory, source: inventory.wasm, queue: inventory, config: {stock: gear-7=10, obsolete: shaft-2}}
`

// timeout bounds each wait. A deploy compiles a module, perhaps on a busy machine.
const timeout = 2 * time.Minute

type demo struct {
	story
	client *client.Client
	broker *redisbroker.Broker // of client
	tree   *tracing.TreePrinter
	server *server.Server
	fix    []byte // the second version of the plugin inventory

	poisoned broker.Message  // the request that turns the queue OFF
	waiting  broker.Endpoint // whose request arrives meanwhile
}

// Run prints the demo to out. cache is the folder for compiled plugins, or "" for the default. It returns an error if anything failed, or a figure was wrong.
func Run(ctx context.Context, out io.Writer, cache string) error {
	c, err := client.OpenEmbedded(ctx, client.Options{Namespace: namespace})
	if err != nil {
		return err
	}
	return runOn(ctx, c, out, cache)
}

// runOn closes c.
func runOn(ctx context.Context, c *client.Client, out io.Writer, cache string) error {
	start := time.Now()
	d := &demo{story: story{w: out}, client: c, broker: c.Broker(), tree: &tracing.TreePrinter{}}
	d.tree.Attributes = []string{"parley.attempt", "parley.outcome", "parley.error"}
	defer func() { d.note("failed to close the embedded broker", c.Close()) }()
	folder, err := os.MkdirTemp("", "parley-demo-")
	if err != nil {
		return fmt.Errorf("temporary folder: %w", err)
	}
	defer func() { d.note("failed to remove the temporary folder", os.RemoveAll(folder)) }()
	if err := d.openHost(ctx, folder, cache); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- d.server.Run(running) }()
	for _, step := range []func(context.Context) error{d.webhooks, d.poison, d.trace, d.endWithError, d.deployFix, d.cronTimer, d.audit} {
		if err = step(ctx); err != nil {
			break
		}
	}
	stop()
	if err := errors.Join(err, <-ended); err != nil {
		return err
	}
	return d.conclude(time.Since(start))
}

func (d *demo) openHost(ctx context.Context, folder, cache string) (err error) {
	d.say("Compiling three Go plugins to WebAssembly. The first run takes about a minute.")
	if err := d.buildPlugins(ctx, folder); err != nil {
		return err
	}
	file, err := config.Parse(filepath.Join(folder, "parley.yaml"), fmt.Appendf(nil, configFile, cache))
	if err != nil {
		return err
	}
	d.say("Starting a host on an embedded broker.")
	d.server, err = server.Open(ctx, server.Options{
		Client: d.client, Config: file, Logger: slog.New(slog.DiscardHandler), Telemetry: tracing.Options{Exporter: d.tree},
		Getenv: func(string) string { return "" }, // OTEL_ variables must not redirect or sample the demo's spans
	})
	return err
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
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for {
		if holds, err := condition(); holds || err != nil {
			return err
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		}
	}
}
