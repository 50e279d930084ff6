package hostcmd

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
	"parley/cmd/runtime/watch"
	"parley/host"
	"parley/host/config"
	"parley/host/deploy"
	"parley/host/guest"
)

// devLook is how often sources are looked at. A change is built at the second look that sees it.
const devLook = 200 * time.Millisecond

// devSource is a folder or module that one plugin or several are made of.
type devSource struct {
	path    string
	plugins []*config.Plugin
	places  []int // of these in the file
	files   *watch.Source
	signed  *watch.Source   // the signatures beside a module
	bundle  *watch.Source   // the Sigstore bundle beside it
	running []*guest.Plugin // one for each plugin; nil until it was built once
	digest  string          // of what runs
	failure string          // why what there is now cannot run; "": it runs
}

// openSources returns a placeholder for each module of the file, until its first build.
func (d *developer) openSources() (placeholders []host.PluginConfig) {
	known := map[string]*devSource{}
	for i := range d.file.Plugins {
		p := &d.file.Plugins[i]
		if p.Push != nil {
			continue
		}
		path := d.file.Path(p.Source)
		s := known[path]
		if s == nil {
			s = &devSource{path: path, files: watch.New(path), signed: watch.New(deploy.SignatureFile(path)), bundle: watch.New(deploy.BundleFile(path))}
			known[path] = s
			d.sources = append(d.sources, s)
		}
		s.plugins, s.places = append(s.plugins, p), append(s.places, i)
		placeholders = append(placeholders, deploy.Activation(p, unbuilt{}))
	}
	return placeholders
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

// follow builds each source at first, and again when it has changed, until ctx ends.
func (d *developer) follow(ctx context.Context) {
	tick := time.NewTicker(devLook)
	defer tick.Stop()
	for {
		for _, s := range d.sources {
			if files, signed, bundle := s.files.Changed(), s.signed.Changed(), s.bundle.Changed(); files || signed || bundle {
				d.renew(ctx, s)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// renew builds a source and has its plugins go on with what came of it. When that cannot run, they go on as they are.
func (d *developer) renew(ctx context.Context, s *devSource) {
	start := time.Now()
	fresh, digest, err := d.build(ctx, s)
	switch {
	case ctx.Err() != nil:
		d.close(fresh)
		return
	case err != nil:
		if text := d.failureText(err); s.failure != text {
			s.failure = text
			d.tell.failed(s)
		}
		return
	case fresh == nil:
		if s.failure != "" {
			s.failure = ""
			d.tell.built(s, "builds again; unchanged")
		}
		return
	}
	for i, p := range s.plugins {
		queue := broker.ParsePath(p.Queue).String()
		_, _ = d.server.Host().SetRunner(queue, devRunner{fresh[i], d.now}) // the host has the queue
		_ = d.server.Host().Activate(queue, true)
	}
	d.close(s.running)
	s.running, s.digest, s.failure = fresh, digest, ""
	d.tell.built(s, "built in "+time.Since(start).Round(100*time.Millisecond).String())
}

// textOf is an error without its code: a compiler's complaint is no matter of the broker.
func textOf(err error) string {
	var e *broker.Error
	if errors.As(err, &e) && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

// build makes plugins that are ready to run, or none when the module is the one that runs.
func (d *developer) build(ctx context.Context, s *devSource) (fresh []*guest.Plugin, digest string, err error) {
	m, err := deploy.Load(ctx, d.Settings.Registries, s.path)
	if err != nil {
		return nil, "", err
	}
	if digest = deploy.Digest(m.Code); digest == s.digest {
		return nil, digest, nil
	}
	for i, p := range s.plugins {
		if d.generous {
			if err := d.provide(ctx, p, m.Code); err != nil {
				d.close(fresh)
				return nil, "", err
			}
		}
		loaded, err := d.server.CheckModule(s.places[i], m)
		if err == nil {
			fresh = append(fresh, loaded)
			err = loaded.Start(ctx)
		}
		if err != nil {
			d.close(fresh)
			return nil, "", err
		}
	}
	return fresh, digest, nil
}

// unbuilt stands for a plugin until it was built once. Its queue is not activated.
type unbuilt struct{}

// Run implements host.Runner.
func (unbuilt) Run(_ context.Context, inv *host.Invocation) host.Result {
	return host.Result{Settlement: broker.Settlement{Unit: inv.Unit, Verdict: broker.VerdictRelease}}
}

// Digest implements host.Runner.
func (unbuilt) Digest() string { return "" }

// Close implements host.Runner.
func (unbuilt) Close(context.Context) error { return nil }

// devRunner is a plugin whose handler reads the broker's clock.
type devRunner struct {
	*guest.Plugin
	now func() time.Time
}

// Run implements host.Runner.
func (r devRunner) Run(ctx context.Context, inv *host.Invocation) host.Result {
	own := *inv
	own.Now = r.now
	return r.Plugin.Run(ctx, &own)
}
