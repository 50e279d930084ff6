package hostcmd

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

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/host"
	"parley/host/config"
	"parley/host/pluginbuild"
	"parley/internal/cli/cmdutil"
	"parley/internal/cli/term"
	"parley/server"
)

// dev is serve for who writes a plugin.
func (g commands) dev() *cobra.Command {
	var file, apiAddr string
	var clock bool
	var pairs []string
	cmd := &cobra.Command{
		Use:   "dev [DIR [--config KEY=VALUE]… | -f FILE] [--clock] [--api ADDRESS]",
		Short: "Run a plugin with live reload on an embedded broker; needs no Redis",
		Long: `Run a plugin with live reload on an embedded in-memory broker. No Redis is needed.

Builds the plugin in DIR (default: the current directory) and creates a queue of the same name. With -f, runs all
plugins and definitions of a config file. Paste the printed export line into another terminal to use any parley command
with this broker. The HTTP API listens on loopback, and the printed curl line has a token for it. The printed link logs
you in to the web console once.

Without -f, the plugin gets what its plugin.yaml asks for. The queues and topics in its capabilities are created, each
topic with a subscription named dev. Each secret is read from the environment variable of its name, and config values
come from --config. If plugin.yaml lists queues and the folder's name is not among them, the plugin runs on the first
one.

Each attempt prints a line with its effects or its error. When a file in a plugin's folder changes, the plugin is
rebuilt and swapped in between attempts, so no message is lost. A build error is reported once, and the previous version
keeps running.

With --clock, whenever the broker is idle its clock jumps to the next timer, retry, schedule or scheduled message.
Handlers see the same clock.`,
		Args: cmdutil.Between(0, "DIR"),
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
				return cmdutil.Usagef("--config is for dev DIR: with -f, write config: under the plugin in %s", file)
			}
			f.Host.API.Listen, f.Host.API.TLSCert, f.Host.API.TLSKey = apiAddr, "", "" // the file's belong to the real host
			f.Host.Console.Enabled = nil
			d := &developer{Deps: cmdutil.Deps(g), file: f, clocked: clock, generous: file == "", values: values, provided: map[string]bool{}}
			d.tell = &devPrinter{out: g.Out, w: cmd.OutOrStdout(), now: d.now}
			d.log = slog.New(term.LogHandler(cmd.ErrOrStderr(), slog.LevelError, g.Settings.JSON()))
			return d.run(cmd.Context())
		},
	}
	cmdutil.FileFlag(cmd, &file)
	g.Settings.RegistryFlags(cmd.Flags())
	cmd.Flags().StringArrayVar(&pairs, "config", nil, "a config value of the plugin in DIR, as KEY=VALUE; may be repeated")
	_ = cmd.Flags().SetAnnotation("config", cmdutil.NoVariable, []string{}) // PARLEY_CONFIG names a file
	cmd.Flags().StringVar(&apiAddr, "api", "127.0.0.1:0", "listen address of the HTTP API; port 0 picks a free one")
	cmd.Flags().BoolVar(&clock, "clock", false, "when idle, advance the clock to the next timer, retry or schedule")
	return cmd
}

// devFile is the file of -f, or one that gives the plugin in a folder a queue of its name.
func devFile(file string, args []string) (*config.File, error) {
	if file != "" {
		if len(args) > 0 {
			return nil, cmdutil.Usagef("%q is one argument too many: -f names the file, which names its plugins", args[0])
		}
		f, err := config.Load(file)
		if err != nil {
			return nil, err
		}
		if len(f.Plugins) == 0 {
			return nil, cmdutil.Usagef("%s has no plugins: there is nothing to run", file)
		}
		withoutReplicas(f)
		return f, nil
	}
	dir, err := filepath.Abs(append(args, ".")[0])
	if err != nil {
		return nil, cmdutil.Usagef("%v", err)
	}
	if pluginbuild.Language(dir) == "" {
		return nil, cmdutil.Usagef("%s contains no plugin: create one with parley plugin new NAME, or run a config file with -f FILE", dir)
	}
	name := filepath.Base(dir)
	if err := broker.CheckQueueName(name); err != nil {
		return nil, cmdutil.Usagef("the folder name %s is not a valid queue name: %v; rename the folder, or name the queue in a config file and use -f", dir, err)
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
	cmdutil.Deps
	file     *config.File
	log      *slog.Logger
	tell     *devPrinter
	clocked  bool              // --clock
	generous bool              // no file says what the plugin may do: it may what it asks for
	values   map[string]string // --config
	provided map[string]bool   // capabilities whose targets were dealt with
	server   *server.Server
	sources  []*devSource
	ahead    atomic.Int64   // of the machine's clock, in nanoseconds
	closing  sync.WaitGroup // plugins that were replaced
}

// devDrain is how long an attempt may go on when its author ends the command.
const devDrain = 2 * time.Second

// run applies the definitions before the first build, so that messages can be sent meanwhile.
func (d *developer) run(ctx context.Context) error {
	opt := cmdutil.ConnectOptions{Namespace: cmp.Or(d.Settings.Namespace, d.file.Namespace, client.DefaultNamespace), Log: d.Out.Warn}
	c, err := client.OpenEmbedded(ctx, opt.Client())
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // its data is discarded anyway
	opt.URL = c.Options().URL
	drain := config.Duration(devDrain)
	d.file.Host.Drain, d.file.Host.HTTP = &drain, "" // the file's port belongs to the real host
	o := serverOptions(d.Settings, d.file, d.log)
	o.Client, o.Runners, o.ManualModules = c, d.openSources(), true
	o.Observer, o.PluginLogger = d.tell, slog.New(slog.DiscardHandler) // each attempt prints its own log lines
	o.NoHeartbeat = d.clocked                                          // a jump of the clock would expire it
	token, err := admin.New(c).CreateToken(ctx, api.CreateTokenRequest{Name: "dev", Role: api.RoleManage})
	if err != nil {
		return err
	}
	if d.server, err = server.Open(ctx, o); err != nil {
		return err
	}
	for _, p := range o.Runners {
		_ = d.server.Host().Activate(broker.ParsePath(p.Queue).String(), false) // until it is built; the host has the queue
	}
	login := d.server.ConsoleLoginURL(api.Principal{Name: cmdutil.CallerName(), Role: api.RoleManage})
	d.tell.ready(opt, d.file.Plugins, d.server.APIURL(), token.Secret, login)
	return d.runServer(ctx)
}

// runServer returns when ctx ends, and leaves nothing running.
func (d *developer) runServer(ctx context.Context) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var others sync.WaitGroup
	others.Go(func() { d.follow(ctx) })
	if d.clocked {
		others.Go(func() { d.skip(ctx) })
	}
	err := d.server.Run(ctx)
	end()
	others.Wait()
	if errors.Is(err, host.ErrAbandoned) {
		return err // closing its plugin would wait for the attempt
	}
	d.closeSources()
	return err
}
