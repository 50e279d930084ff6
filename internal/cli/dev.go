package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/config"
	"parley/host/guest"
	"parley/host/pluginbuild"
)

// dev is serve for who writes a plugin.
func (g fileCommands) dev() *cobra.Command {
	var file string
	var clock bool
	var pairs []string
	cmd := &cobra.Command{
		Use:   "dev [DIR [--config KEY=VALUE]… | -f FILE] [--clock]",
		Short: "Run a plugin with live reload on an embedded broker; needs no Redis",
		Long: `Run a plugin with live reload on an embedded in-memory broker. No Redis is needed.

Builds the plugin in DIR (default: the current directory) and creates a queue of the same name. With -f, runs all
plugins and definitions of a config file. Paste the printed export line into another terminal to use any parley command
with this broker.

Without -f, the plugin gets what its plugin.yaml asks for. The queues and topics in its capabilities are created, each
topic with a subscription named dev. Each secret is read from the environment variable of its name, and config values
come from --config. If plugin.yaml lists queues and the folder's name is not among them, the plugin runs on the first
one.

Each attempt prints a line with its effects or its error. When a file in a plugin's folder changes, the plugin is
rebuilt and swapped in between attempts, so no message is lost. A build error is reported once, and the previous version
keeps running.

With --clock, whenever the broker is idle its clock jumps to the next timer, retry, schedule or scheduled message.
Handlers see the same clock.`,
		Args: between(0, "DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := devFile(file, args)
			if err != nil {
				return err
			}
			values, err := parseDevConfig(pairs)
			if err != nil {
				return err
			}
			if file != "" && len(values) > 0 {
				return usage("--config is for dev DIR: with -f, write config: under the plugin in %s", file)
			}
			d := &developer{clocked: clock, generous: file == "", values: values, provided: map[string]bool{}}
			d.tell = &devPrinter{out: g.out, w: cmd.OutOrStdout(), now: d.now}
			d.server = &server{deps: deps(g), file: f, handed: map[int]*guest.Secrets{}, log: slog.New(logHandler(cmd.ErrOrStderr(), slog.LevelError, g.settings.json()))}
			d.opt.namespace = cmp.Or(g.settings.namespace, f.Namespace, defaultNamespace)
			return d.run(cmd.Context())
		},
	}
	fileFlag(cmd, &file)
	g.settings.registryFlags(cmd.Flags())
	cmd.Flags().StringArrayVar(&pairs, "config", nil, "a config value of the plugin in DIR, as KEY=VALUE; may be repeated")
	_ = cmd.Flags().SetAnnotation("config", noVariable, []string{}) // PARLEY_CONFIG names a file
	cmd.Flags().BoolVar(&clock, "clock", false, "when idle, advance the clock to the next timer, retry or schedule")
	return cmd
}

// devFile is the file of -f, or one that gives the plugin in a folder a queue of its name.
func devFile(file string, args []string) (*config.File, error) {
	if file != "" {
		if len(args) > 0 {
			return nil, usage("%q is one argument too many: -f names the file, which names its plugins", args[0])
		}
		f, err := config.Load(file)
		if err != nil {
			return nil, err
		}
		if len(f.Plugins) == 0 {
			return nil, usage("%s has no plugins: there is nothing to run", file)
		}
		withoutReplicas(f)
		return f, nil
	}
	dir, err := filepath.Abs(append(args, ".")[0])
	if err != nil {
		return nil, usage("%v", err)
	}
	if pluginbuild.Language(dir) == "" {
		return nil, usage("%s contains no plugin: create one with parley plugin new NAME, or run a config file with -f FILE", dir)
	}
	name := filepath.Base(dir)
	if err := broker.CheckQueueName(name); err != nil {
		return nil, usage("the folder name %s is not a valid queue name: %v; rename the folder, or name the queue in a config file and use -f", dir, err)
	}
	return config.Parse(filepath.Join(dir, "dev"), fmt.Appendf(nil, "queues: [{name: %[3]q}]\nplugins: [{name: %[1]q, source: %[2]q, queue: %[3]q}]\n", name, dir, devQueue(dir, name)))
}

// withoutReplicas takes out of a file what the embedded broker cannot do: it has no replicas that could confirm anything.
func withoutReplicas(f *config.File) {
	for i := range f.Queues {
		f.Queues[i].Durable = nil
	}
	for i := range f.Topics {
		f.Topics[i].Durable = nil
		for j := range f.Topics[i].Subscriptions {
			f.Topics[i].Subscriptions[j].Durable = nil
		}
	}
}

// developer is one run of dev: a server whose plugins change, on a broker of its own.
type developer struct {
	*server
	tell     *devPrinter
	clocked  bool              // --clock
	generous bool              // no file says what the plugin may do: it may what it asks for
	values   map[string]string // --config
	provided map[string]bool   // capabilities whose targets were dealt with
	client   *connection
	b        *redisbroker.Broker
	host     *host.Host
	sources  []*devSource
	ahead    atomic.Int64   // of the machine's clock, in nanoseconds
	closing  sync.WaitGroup // plugins that were replaced
}

// devDrain is how long an attempt may go on when its author ends the command.
const devDrain = 2 * time.Second

// run has everything that the file defines before the first plugin is built, so that messages can be sent meanwhile.
func (d *developer) run(ctx context.Context) error {
	var err error
	if d.b, err = redisbroker.OpenEmbedded(ctx, redisbroker.Options{Namespace: d.opt.namespace, Log: d.out.warn}); err != nil {
		return err
	}
	d.opt.url = d.b.URL()
	c := newConnection(d.b, d.opt)
	defer c.close()
	d.client = c
	d.peeker.use(c)
	if err := d.queuesExist(ctx, c); err != nil {
		return err
	}
	if err := d.apply(ctx, c); err != nil {
		return err
	}
	if err := d.openCallers(); err != nil {
		return err
	}
	d.openSources()
	cfg := d.config(c)
	cfg.Observer, cfg.Drain = d.tell, devDrain
	if d.host, err = host.New(cfg); err != nil {
		return usage("%v", err)
	}
	for _, p := range d.plugins {
		_ = d.host.Activate(p.Queue, false) // until it is built; the host has the queue
	}
	d.tell.ready(d.opt, cfg.Plugins)
	return d.runHost(ctx, c)
}

// runHost ends when ctx does, and leaves nothing running.
func (d *developer) runHost(ctx context.Context, c *connection) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var others sync.WaitGroup
	others.Go(func() { d.follow(ctx) })
	others.Go(func() { d.recordCircuits(ctx, c) })
	if d.clocked {
		others.Go(func() { d.skip(ctx, c) })
	}
	err := d.host.Run(ctx)
	end()
	others.Wait()
	if errors.Is(err, host.ErrAbandoned) {
		return err // closing its plugin would wait for the attempt
	}
	d.closeSources()
	return err
}
