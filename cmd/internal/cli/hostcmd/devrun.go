package hostcmd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/devstore"
	"parley/cmd/internal/watch"
	"parley/host"
	"parley/internal/config"
	"parley/internal/runner/postgres"
	"parley/internal/server"
	"parley/internal/system/sleep"
)

// developer is one run of dev. It keeps its broker, and replaces its server whenever the config changes, so that even keys that
// serve reads only at its start take effect.
type developer struct {
	cmdutil.Deps
	configPath string            // -f; "": the plugin gets whatever it asks for
	folder     string            // DIR, if it is a plugin
	dataDir    string            // --data
	apiAddress string            // --api, and from the first server on with its port
	fileListen string            // host.api.listen, which --api replaces
	clocked    bool              // --clock
	values     map[string]string // --config

	fixture        bool        // --fixture
	noSchedules    bool        // --no-schedules
	mocks          []string    // --mock
	freshDatabases bool        // --fresh-databases
	advances       chan string // the requests of a fixture
	replies        io.Writer   // to those
	apiToken       string

	log         *slog.Logger
	tell        *devPrinter
	client      *client.Client
	databases   *postgres.Fixture
	store       *devstore.Store // nil without --data
	configFiles watch.List
	env         dotenv
	warned      []string        // about the current config
	provided    map[string]bool // capabilities whose targets were dealt with
	ahead       atomic.Int64    // of the machine's clock, in nanoseconds
	closing     sync.WaitGroup  // plugins that were replaced

	// These change only while no server runs.
	file    *config.File
	server  *server.Server
	sources map[string]*devSource // by path
}

// devDrain is how long an attempt may go on when its author ends the command, unless host.drain is set.
const devDrain = 2 * time.Second

// run applies the definitions before the first build, so that messages can be sent meanwhile.
func (d *developer) run(ctx context.Context, f *config.File) (err error) {
	opt := cmdutil.ConnectOptions{Namespace: d.namespaceOf(f), Log: d.Out.Warn}
	open := client.OpenEmbedded
	if d.dataDir != "" {
		if d.store, err = devstore.Start(ctx, d.dataDir, d.Out.Warn); err != nil {
			return err
		}
		defer d.store.Stop()
		if d.apiAddress == devstore.AnyPort {
			d.apiAddress = d.store.API
		}
		open, opt.URL = client.Open, d.store.URL()
	}
	if d.client, err = open(ctx, opt.Client()); err != nil {
		return err
	}
	defer func() { _ = d.client.Close() }() // its server ends too
	opt.URL = d.client.Options().URL
	d.databases = postgres.NewFixture(d.isolation(), d.Out.Warn)
	defer d.databases.Close()
	token, err := d.token(ctx)
	if err != nil {
		return err
	}
	if err := d.openServer(ctx, f); err != nil {
		return err
	}
	if d.apiToken = token; !d.fixture {
		d.tell.ready(opt, f, d.fileListen, d.server.APIURL(), token, d.loginURL())
	}
	if err = d.serve(ctx); !errors.Is(err, host.ErrAbandoned) { // closing its plugin would wait for the attempt
		d.closeSources()
	}
	return err
}

func (d *developer) isolation() postgres.Isolation {
	switch {
	case d.freshDatabases:
		return postgres.OwnDatabase
	case d.fixture:
		return postgres.OwnSchema
	}
	return postgres.InPlace
}

func (d *developer) namespaceOf(f *config.File) string {
	return cmp.Or(d.Settings.Namespace, f.Namespace, client.DefaultNamespace)
}

func (d *developer) loginURL() string {
	return d.server.ConsoleLoginURL(api.Principal{Name: cmdutil.CallerName(), Role: api.RoleManage})
}

// token returns the token of the last run if that is still valid, and otherwise a new one.
func (d *developer) token(ctx context.Context) (string, error) {
	const name = "dev"
	a := admin.New(d.client)
	if d.store != nil {
		if _, err := a.Authenticate(ctx, d.store.Token); err == nil {
			return d.store.Token, d.store.Save()
		}
		_ = a.RevokeToken(ctx, name) // there is none, or its secret is lost
	}
	token, err := a.CreateToken(ctx, api.CreateTokenRequest{Name: name, Role: api.RoleManage})
	if err != nil || d.store == nil {
		return token.Secret, err
	}
	d.store.Token = token.Secret
	return token.Secret, d.store.Save()
}

// openServer makes a server for f, whose plugins wait for their modules.
func (d *developer) openServer(ctx context.Context, f *config.File) error {
	f.Host.API.Listen, f.Host.Drain = d.apiAddress, cmp.Or(f.Host.Drain, new(config.Duration(devDrain)))
	d.adaptToClock(f)
	o := serverOptions(d.Settings, f, slog.New(workflowWarnings{d.log.Handler(), d.Out.Warn}))
	o.Client, o.Runners, o.ManualModules, o.Getenv = d.client, placeholders(f), true, d.env.getenv
	o.KeepAllAttempts = true
	o.Observer, o.PluginLogger = d.tell, slog.New(slog.DiscardHandler) // each attempt prints its own log lines
	o.NoHeartbeat = d.clocked                                          // a jump of the clock would expire it
	o.DatabaseFixture = d.databases
	opened, err := server.Open(ctx, o)
	if errors.Is(err, broker.ErrImmutable) && d.applyWithoutDialogs(ctx, f) {
		opened, err = server.Open(ctx, o)
	}
	if err != nil {
		return err
	}
	d.file, d.server, d.apiAddress = f, opened, withPortOf(d.apiAddress, opened.APIURL())
	for _, p := range o.Runners {
		d.activate(p.Queue, false)
	}
	d.assignSources()
	d.prune(ctx)
	return d.pauseSchedules(ctx)
}

func withPortOf(address, url string) string {
	if address == "" {
		return ""
	}
	return address[:strings.LastIndexByte(address, ':')] + url[strings.LastIndexByte(url, ':'):]
}

func (d *developer) activate(queue string, active bool) {
	_ = d.server.Host().Activate(broker.ParsePath(queue).String(), active) // the host has the queue
}

// serve runs one server after another until ctx ends.
func (d *developer) serve(ctx context.Context) error {
	for {
		next, err := d.runServer(ctx)
		if err != nil || !d.replaceServer(ctx, next) {
			return err
		}
	}
}

// runServer returns when ctx ends or there is a new config, and leaves nothing running.
func (d *developer) runServer(ctx context.Context) (next *config.File, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var others sync.WaitGroup
	others.Go(func() {
		defer end()
		stopBuilds := d.followSources(ctx)
		next = d.awaitConfig(ctx)
		stopBuilds()
		d.finishAttempts(ctx)
	})
	if d.clocked {
		others.Go(func() { d.runClock(ctx) })
	}
	var crashed error
	if d.store != nil {
		others.Go(func() {
			if err := d.store.Wait(ctx); ctx.Err() == nil {
				crashed = err
				end()
			}
		})
	}
	err = d.server.Run(ctx)
	end()
	others.Wait()
	return next, errors.Join(crashed, err)
}

// finishAttempts lets running attempts end within their own time limit, so that saving the config file cuts none short.
func (d *developer) finishAttempts(ctx context.Context) {
	for _, p := range d.file.Plugins {
		d.activate(p.Queue, false)
	}
	isBusy := func(m host.MonitorInfo) bool { return m.Running > 0 }
	for slices.ContainsFunc(d.server.Host().Monitors(), isBusy) && sleep.For(ctx, devPoll) {
	}
}
