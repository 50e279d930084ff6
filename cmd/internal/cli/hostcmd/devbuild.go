package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/devstore"
	"parley/cmd/internal/watch"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/system/sleep"
)

// devPoll is the pause between two polls of the files. A change counts at the second poll that sees it.
//
// File notifications would not do: they differ between systems, stop when an editor or git replaces a directory, and are missing in many
// containers and network drives.
const devPoll = 100 * time.Millisecond

// devSource is a folder or module that one plugin or several are made of. It outlives the servers.
type devSource struct {
	path    string
	plugins []*config.Plugin
	places  []int // of these in the file

	files  *watch.Source
	others watch.List // the inputs of the build, or the signatures of a module
	inputs []string   // what others watches
	stale  bool       // the current server has not been offered the current files

	module  deploy.Module   // the last one that ran
	running []*guest.Plugin // one for each plugin, possibly of an earlier server
	digest  string          // of what the current server runs; "": nothing
	failure string          // why what there is now cannot run; "": it runs
	warning string          // the last one that was printed
}

// placeholders stand in for the modules of f until they are built.
func placeholders(f *config.File) (all []host.PluginConfig) {
	for i := range f.Plugins {
		if p := &f.Plugins[i]; p.Source != "" {
			all = append(all, deploy.Activation(p, unbuilt{}))
		}
	}
	return all
}

// assignSources gives each plugin of a new server its source, and drops the sources that have no plugin any more.
func (d *developer) assignSources() {
	for _, s := range d.sources {
		s.stale = s.stale || s.failure != ""
		s.plugins, s.places, s.digest, s.failure = nil, nil, "", ""
	}
	for i := range d.file.Plugins {
		p := &d.file.Plugins[i]
		if p.Source == "" {
			continue
		}
		path := d.file.Path(p.Source)
		s := d.sources[path]
		if s == nil {
			s = &devSource{path: path, files: watch.New(path)}
			if d.sources[path] = s; d.store != nil {
				s.files.Ignore(devstore.Folder(d.dataDir))
			}
		}
		s.plugins, s.places = append(s.plugins, p), append(s.places, i)
	}
	for path, s := range d.sources {
		if s.plugins == nil {
			d.close(s.running)
			delete(d.sources, path)
		}
	}
}

// closeSources frees every plugin, also those that were replaced. No attempt runs any more.
func (d *developer) closeSources() {
	for _, s := range d.sources {
		d.close(s.running)
	}
	d.closing.Wait()
}

// close frees plugins when their attempts have ended. It does not wait.
func (d *developer) close(plugins []*guest.Plugin) {
	for _, p := range plugins {
		d.closing.Go(func() {
			if err := p.Close(context.Background()); err != nil {
				d.log.Error("failed to close a plugin", slog.Any("error", err))
			}
		})
	}
}

// followSources builds the sources in parallel, at first and whenever they change, until stop is called.
func (d *developer) followSources(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	builders := make(chan struct{}, max(runtime.GOMAXPROCS(0), 2))
	var followers sync.WaitGroup
	for _, s := range d.sources {
		followers.Go(func() { d.follow(ctx, s, builders) })
	}
	return func() {
		cancel()
		followers.Wait()
	}
}

func (d *developer) follow(ctx context.Context, s *devSource, builders chan struct{}) {
	if s.module.Code != nil && d.install(ctx, s, s.module) != nil {
		s.stale = true // the build reports why
	}
	for polling := true; polling; polling = sleep.For(ctx, devPoll) {
		if files, others := s.files.Changed(), s.others.Changed(); files || others || s.stale {
			builders <- struct{}{}
			_, _ = s.files.Changed(), s.others.Changed() // both watch some files, and one may be a poll behind the other
			d.renew(ctx, s)
			<-builders
			s.stale = ctx.Err() != nil
		}
	}
}

// renew builds a source and switches its plugins to the result. If that cannot run, they stay as they are.
func (d *developer) renew(ctx context.Context, s *devSource) {
	start := time.Now()
	m, err := d.build(ctx, s)
	isNew := err == nil && deploy.Digest(m.Code) != s.digest
	if isNew {
		err = d.install(ctx, s, m)
	}
	switch {
	case err != nil && ctx.Err() != nil:
	case err != nil:
		if text := d.failureText(err); s.failure != text {
			s.failure = text
			d.tell.failed(s)
		}
	case isNew:
		s.failure = ""
		d.tell.built(s, "built in "+time.Since(start).Round(100*time.Millisecond).String())
	case s.failure != "":
		s.failure = ""
		d.tell.built(s, "builds again; unchanged")
	}
}

// textOf is an error without its code: a compiler's complaint is no matter of the broker.
func textOf(err error) string {
	if e, ok := errors.AsType[*broker.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

// build returns the module of a source, and watches what went into it.
func (d *developer) build(ctx context.Context, s *devSource) (deploy.Module, error) {
	start := time.Now()
	if info, err := os.Stat(s.path); err != nil || !info.IsDir() {
		s.others.Set([]string{deploy.SignatureFile(s.path), deploy.BundleFile(s.path)}, time.Time{})
		return deploy.Load(ctx, d.Settings.Registries, s.path)
	}
	code, report, err := pluginbuild.CompileAndReport(ctx, s.path)
	if report.Warning != "" && report.Warning != s.warning {
		s.warning = report.Warning
		d.Out.Warn(s.warning)
	}
	inputs := report.Inputs
	if err != nil { // the compiler may have stopped early
		inputs = slices.Compact(slices.Sorted(slices.Values(append(inputs, s.inputs...))))
	}
	s.inputs = inputs
	s.others.Set(inputs, start)
	return deploy.Module{Code: code, From: s.path}, err
}

// install switches all plugins of a source to m, or none.
func (d *developer) install(ctx context.Context, s *devSource, m deploy.Module) error {
	var fresh []*guest.Plugin
	for i, p := range s.plugins {
		if d.configPath == "" { // then this is the only plugin
			if err := d.provide(ctx, p, m.Code); err != nil {
				return err
			}
		}
		loaded, err := d.server.CheckModule(s.places[i], m)
		if err == nil {
			fresh = append(fresh, loaded)
			err = d.startWithProgress(ctx, p.Name, loaded)
		}
		if err != nil {
			d.close(fresh)
			return err
		}
	}
	for i, p := range s.plugins {
		_, _ = d.server.Host().SetRunner(broker.ParsePath(p.Queue).String(), fresh[i]) // the host has the queue
		d.activate(p.Queue, true)
	}
	d.close(s.running)
	s.module, s.running, s.digest = m, fresh, deploy.Digest(m.Code)
	return nil
}

// startWithProgress compiles and starts a plugin. For a large one it prints a line every five seconds.
func (d *developer) startWithProgress(ctx context.Context, name string, plugin *guest.Plugin) error {
	const largeModule = 8 << 20
	if plugin.Info().Size <= largeModule {
		return plugin.Start(ctx)
	}
	began, result := time.Now(), make(chan error, 1)
	go func() { result <- plugin.Start(ctx) }()
	progress := time.NewTicker(5 * time.Second)
	defer progress.Stop()
	for {
		select {
		case err := <-result:
			return err
		case <-progress.C:
			text := fmt.Sprintf("compiling %.0f MB (%.0f s)", float64(plugin.Info().Size)/1e6, time.Since(began).Seconds())
			d.tell.line(&DevJSON{Step: "compile", Time: api.Time(d.now()), Plugin: name, Text: text}, name+": "+text)
		}
	}
}

// unbuilt stands for a plugin until it was built once. Its queue is not activated.
type unbuilt struct{}

// Run implements host.Runner.
func (unbuilt) Run(_ context.Context, inv *host.Invocation) host.Result {
	return host.Result{Settlement: model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}}
}

// Digest implements host.Runner.
func (unbuilt) Digest() string { return "" }

// Close implements host.Runner.
func (unbuilt) Close(context.Context) error { return nil }
