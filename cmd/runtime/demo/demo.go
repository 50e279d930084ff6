// Package demo tells what Parley does, on an embedded broker, with two example
// plugins built from source and real webhook bodies. Every number it prints is
// compared with one that was counted another way; a demo with a wrong number
// fails.
//
// The package owns the story and the numbers it must come to. It may use what the
// command serve uses, on a broker of its own, and writes plugin sources to a
// temporary folder. The command demo calls [Run].
package demo

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/host"
	"parley/host/config"
	"parley/host/guest"
	"parley/server"
	"parley/tracing"
)

// namespace of everything the demo makes.
const namespace = "demo"

// Names of the demo's entities.
const (
	hooks       = "hooks"               // queue of webhooks, for the plugin github-triage
	triaged     = "triaged"             // queue that github-triage sends to
	inventory   = "inventory"           // queue of the service stock, and the plugin on it
	stationQ    = "workstations"        // queue of the service station, read by the demo itself
	station     = "//shop/Workstation"  // asks for parts
	stock       = "//shop/Inventory"    // grants them
	triagePlug  = "github-triage"       // the plugin on hooks
	stockConfig = "gear-7=10 shaft-2=4" // what inventory has at the start
)

// fuelLimit is several times what the dearest of the real webhook bodies needs, and
// less than half of what the dear one does.
const fuelLimit = 100_000_000

// patience is how long the demo waits for anything that should happen at once.
const patience = 30 * time.Second

// demo is one telling.
type demo struct {
	story
	client *client.Client       // closed at the end
	b      *redisbroker.Broker  // of client
	tree   *tracing.TreePrinter // shows the trace of act 7
	server *server.Server       // runs the plugins, and exports spans to tree
	triage []byte               // the module of github-triage
	loaded []*guest.Plugin      // to be closed at the end
	api    *flakyAPI            // what the push plugin calls
	cache  string               // folder of compiled code; "": none

	bodies  []webhook // what was sent to hooks
	dear    int64     // sequence number of the message that ran out of fuel
	grantID string    // message id of the withdrawal that was granted
}

// Run tells the story on out. cache is where compiled plugins are kept, "" for
// nowhere. It returns an error if anything failed or any number was wrong.
func Run(ctx context.Context, out io.Writer, cache string) error {
	c, err := client.OpenEmbedded(ctx, client.Options{Namespace: namespace})
	if err != nil {
		return err
	}
	return runOn(ctx, c, out, cache)
}

// runOn tells the story on a broker, and closes it.
func runOn(ctx context.Context, c *client.Client, out io.Writer, cache string) error {
	start := time.Now()
	d := &demo{story: story{w: out}, client: c, b: c.Broker(), tree: &tracing.TreePrinter{}, cache: cache}
	defer d.close()
	if err := d.prepare(ctx); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- d.server.Run(running) }()
	err := d.tell(ctx)
	stop()
	if e := <-ended; err == nil {
		err = e
	}
	if err != nil {
		return err
	}
	return d.conclude(time.Since(start))
}

// tell goes through the acts.
func (d *demo) tell(ctx context.Context) error {
	for _, act := range []func(context.Context) error{
		d.webhooks, d.withdrawal, d.poison, d.clean, d.deadLetters, d.resubmit, d.spanTree, d.outage, d.jobs, d.audit,
	} {
		if err := act(ctx); err != nil {
			return err
		}
	}
	return nil
}

// prepare builds and loads the plugins and makes the host.
func (d *demo) prepare(ctx context.Context) (err error) {
	d.say("Parley: an embedded in-memory broker, two plugins built from Go source, and real webhook bodies.")
	if _, err = d.b.Apply(ctx, entities(), false); err != nil {
		return err
	}
	pusher, err := d.startAPI()
	if err != nil {
		return err
	}
	reporter, err := reportPlugin()
	if err != nil {
		return err
	}
	plugins := []host.PluginConfig{pusher, reporter}
	for _, p := range []struct {
		name, queue string
		opt         guest.Options
	}{
		{inventory, inventory, guest.Options{Config: map[string]string{"stock": stockConfig}}},
		{triagePlug, hooks, guest.Options{Limits: guest.Limits{Fuel: fuelLimit}}},
	} {
		code, err := d.build(ctx, p.name)
		if err != nil {
			return err
		}
		if p.name == triagePlug {
			d.triage = code
		}
		loaded, err := d.load(ctx, code, p.name, p.opt)
		if err != nil {
			return err
		}
		plugins = append(plugins, host.PluginConfig{Name: p.name, Queue: p.queue, Runner: loaded})
	}
	drain := config.Duration(5 * time.Second)
	d.server, err = server.Open(ctx, server.Options{
		Client: d.client, Runners: plugins, Config: &config.File{Host: config.Host{Cache: d.cache, Drain: &drain}}, NoApply: true,
		Logger: slog.New(slog.DiscardHandler), Telemetry: tracing.Options{Exporter: d.tree},
		Getenv: func(string) string { return "" }, // OTEL_ variables must not redirect or sample the demo's spans
	})
	return err
}

// load loads a plugin, which close frees again.
func (d *demo) load(ctx context.Context, code []byte, name string, opt guest.Options) (*guest.Plugin, error) {
	opt.Name, opt.CacheDir = name, d.cache
	p, err := guest.Load(ctx, code, opt)
	if err == nil {
		d.loaded = append(d.loaded, p)
	}
	return p, err
}

// entities are two plain queues that dead-letter at the third failure, and two
// services whose queues go off at the fifth.
func entities() broker.Definitions {
	hooksQueue := broker.DefaultQueue(hooks, false)
	hooksQueue.MaxDelivery = 3
	hooksQueue.Retry = broker.Retry{Multiplier: broker.DefaultMultiplier}
	return broker.Definitions{
		Queues: []broker.QueueSettings{
			hooksQueue, broker.DefaultQueue(triaged, false), serviceQueue(inventory), serviceQueue(stationQ), notifyQueue(),
			reportQueue(),
		},
		Services: []broker.Service{
			{Name: station, Queue: stationQ}, {Name: stock, Queue: inventory, Contracts: []string{broker.ContractDefault}},
		},
	}
}

// close frees everything. It has its own time: the context may have ended.
func (d *demo) close() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, p := range d.loaded {
		d.note("failed to close a plugin", p.Close(ctx))
	}
	if d.api != nil {
		d.note("the mock API did not close", d.api.server.Close())
	}
	d.note("failed to close the embedded broker", d.client.Close())
}

// until polls until holds says so. What it waits for leads to a number that is
// checked afterwards.
func (d *demo) until(ctx context.Context, what string, holds func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		ok, err := holds()
		if err != nil || ok {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("waited for %s: %w", what, ctx.Err())
		}
	}
}

// counts are the counters of a queue.
func (d *demo) counts(ctx context.Context, queue string) (broker.Counts, error) {
	q, err := d.b.Queue(ctx, queue)
	return q.Counts, err
}

func serviceQueue(name string) broker.QueueSettings {
	q := broker.DefaultQueue(name, true)
	q.OnDeadLetter = "end"
	return q
}
