package cli

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
)

// versions has each plugin of a host run the version that is deployed, from the
// start of the host on.
type versions struct {
	log     *slog.Logger
	modules *moduleStore
	store   broker.Deployments // known once the host is connected

	plugins []*version          // in the order of the file
	queues  map[string]*version // the same by queue
	changed chan struct{}       // gets a value when a plugin runs or refuses another version
	again   chan struct{}       // gets a value when what was refused may run now; nil: never
	closing sync.WaitGroup

	mu   sync.Mutex // guards host, and the versions of all plugins
	host *host.Host // nil until there is one
}

// moduleOptions are those with which a module is loaded. The error names what it
// asks for and the file does not grant.
type moduleOptions func(module []byte) (guest.Options, error)

// version is one plugin of this host.
type version struct {
	name, queue string
	options     moduleOptions
	source      broker.DeployedVersion // what the file names
	unlisted    string                 // what the file lets a version do that lists no capabilities, one a line
	met         bool                   // the deployment knows the source

	runner  *guest.Plugin // what runs; guarded by versions.mu, as is what follows
	refused string        // digest that is deployed and cannot run here
	refusal string        // why
	missing bool          // for now only: its module cannot be had
	fault   startFault    // of runner; written only by the goroutine that runs follow
	trial   *trial        // what is tried beside it; nil: nothing
	untried int64         // number of a trial whose version cannot run here
}

// add takes a plugin of the file that was checked.
func (vs *versions) add(p host.PluginConfig, o moduleOptions, source broker.DeployedVersion, runner *guest.Plugin) {
	v := &version{name: p.Name, queue: broker.ParsePath(p.Queue).String(), options: o, source: source, runner: runner}
	vs.plugins, vs.queues[v.queue] = append(vs.plugins, v), v
}

// choose finds out which plugins were deployed, and returns what starts each.
func (vs *versions) choose(ctx context.Context, store broker.Deployments) ([]starter, error) {
	vs.store = store
	deployed, err := vs.deployed(ctx, true)
	if err != nil {
		return nil, err
	}
	starters := make([]starter, len(vs.plugins))
	for i, v := range vs.plugins {
		d, _ := deployed[v.name].Meet(v.source, true)
		vs.sayWhatWins(ctx, v, &d)
		starters[i] = &deployedStarter{vs, v, d, v.runner}
	}
	return starters, nil
}

// sayWhatWins tells how to get the source of the file, when another version is
// deployed. Where files have named several, somebody may have put this one back
// on purpose, so that is a warning.
func (vs *versions) sayWhatWins(ctx context.Context, v *version, d *broker.Deployment) {
	if d.Digest == "" || d.Digest == v.source.Digest {
		return
	}
	level := slog.LevelInfo
	if len(d.OtherSources) > 0 {
		level = slog.LevelWarn
	}
	remedy := "parley plugin deploy " + v.name + ", with the source as --file, --dir or --from"
	if _, kept := d.Version(v.source.Digest); kept {
		remedy = "parley plugin rollback " + v.name + " --to " + broker.ShortDigest(v.source.Digest)
	}
	vs.log.Log(ctx, level, "the deployed version overrides the config file's unchanged source", slog.String("plugin", v.name), slog.String("sha256", d.Digest),
		slog.String("source", v.source.From), slog.String("to_run_the_source", remedy))
}

// deployedStarter starts what is deployed of a plugin, or else the version of the
// file.
type deployedStarter struct {
	vs     *versions
	v      *version
	d      broker.Deployment // as it was when the host began
	source *guest.Plugin
}

// Info implements starter, by the module of the file: they are much alike.
func (s *deployedStarter) Info() guest.Info { return s.source.Info() }

// Start implements starter. A canary is there before the first attempt, so that
// its groups stay with it. Nobody waits for a shadow.
func (s *deployedStarter) Start(ctx context.Context) error {
	if err := s.startLatest(ctx); err != nil {
		return err
	}
	if s.d.Canary.Digest != "" {
		_ = s.vs.tryOut(ctx, s.v, &s.d) // follow tries again, and tells
	}
	return nil
}

// startLatest starts the version that is deployed, or the last one before it that
// can run here, or that of the file. The event of a refusal is left to follow,
// which knows what runs instead.
func (s *deployedStarter) startLatest(ctx context.Context) error {
	for _, digest := range s.d.WayBack() {
		if digest == s.v.source.Digest {
			break
		}
		var next *guest.Plugin
		code, err := s.vs.modules.get(ctx, s.vs.store, digest)
		if err == nil {
			next, err = s.v.compile(ctx, code, false)
		}
		if err == nil {
			s.vs.switchTo(s.v, next)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.vs.log.Warn("a version failed to start; trying the previous one", slog.String("plugin", s.v.name), slog.String("sha256", digest), slog.Any("error", err))
	}
	return s.source.Start(ctx)
}

// open makes the host of cfg. From then on versions are switched there.
func (vs *versions) open(cfg host.Config) (*host.Host, error) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for i, v := range vs.plugins {
		cfg.Plugins[i].Runner = v.runner
		if v.trial != nil {
			cfg.Plugins[i].Runner = v.trial.runner()
		}
	}
	h, err := host.New(cfg)
	vs.host = h
	return h, err
}

// bring has v run the module with that digest from its next attempt on. If it
// cannot, what runs goes on, and people are told.
func (vs *versions) bring(ctx context.Context, v *version, digest string) error {
	next, err := vs.load(ctx, v, digest, false)
	if err != nil {
		return err
	}
	vs.switchTo(v, next)
	return nil
}

// switchTo has v run next, says so, and frees what ran until now.
func (vs *versions) switchTo(v *version, next *guest.Plugin) {
	before := vs.place(v, next)
	vs.tell()
	vs.log.Info("a plugin switched versions", slog.String("plugin", v.name), slog.String("queue", v.queue), slog.String("sha256", next.Digest()),
		slog.String("before", before.Digest()))
	vs.closeLater(v, before)
}

// load returns the module with that digest, ready to run as v. One that cannot run
// here is refused. The lines of a silent one are in no log.
func (vs *versions) load(ctx context.Context, v *version, digest string, silent bool) (*guest.Plugin, error) {
	code, err := vs.modules.get(ctx, vs.store, digest)
	if err != nil {
		if errors.Is(err, broker.ErrUnknownModule) || errors.Is(err, broker.ErrCorrupt) {
			vs.refuse(ctx, v, digest, err, true)
		}
		return nil, err
	}
	next, err := v.compile(ctx, code, silent)
	switch {
	case ctx.Err() != nil:
		if next != nil {
			_ = next.Close(context.WithoutCancel(ctx)) // nothing runs in it
		}
		return nil, ctx.Err()
	case err != nil:
		vs.refuse(ctx, v, digest, err, false)
		return nil, err
	}
	return next, nil
}

// compile makes a module ready to run as v, with what the file grants.
func (v *version) compile(ctx context.Context, code []byte, silent bool) (*guest.Plugin, error) {
	o, err := v.options(code)
	if err != nil {
		return nil, err
	}
	if silent {
		o.Log = nil
	}
	return guest.Load(ctx, code, o)
}

// closeLater frees a version that gets nothing any more, once its attempts have
// ended.
func (vs *versions) closeLater(v *version, old *guest.Plugin) {
	vs.closing.Go(func() {
		if err := old.Close(context.Background()); err != nil {
			vs.log.Warn("failed to close a plugin version", slog.String("plugin", v.name), slog.Any("error", err))
		}
	})
}

// place has next run in place of what is returned.
func (vs *versions) place(v *version, next *guest.Plugin) (before *guest.Plugin) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	before, v.runner, v.refused, v.refusal = v.runner, next, "", ""
	v.fault = startFault{}
	if vs.host != nil {
		_, _ = vs.host.SetRunner(v.queue, next) // the host has the queue
	}
	return before
}

// tell says that there is something new to report.
func (vs *versions) tell() {
	select {
	case vs.changed <- struct{}{}:
	default:
	}
}

// refuse tells once that a version cannot run here: in the log, in an event, and
// in what the host reports of itself. One whose module is missing may later.
func (vs *versions) refuse(ctx context.Context, v *version, digest string, why error, missing bool) {
	reason := why.Error()
	var e *broker.Error
	if errors.As(why, &e) {
		reason = e.Text
	}
	vs.mu.Lock()
	known := v.refused == digest && v.refusal == reason
	v.refused, v.refusal, v.missing = digest, reason, missing
	kept := v.runner.Digest()
	vs.mu.Unlock()
	if known {
		return
	}
	vs.tell()
	vs.log.Error("a deployed version cannot run here; keeping the previous one", slog.String("plugin", v.name), slog.String("queue", v.queue),
		slog.String("sha256", digest), slog.String("kept", kept), slog.String("error", reason))
	if err := vs.store.TellUndeployed(ctx, v.name, digest, kept, reason); err != nil && ctx.Err() == nil {
		vs.log.Warn("failed to record the event", slog.Any("error", err))
	}
}

// settled reports whether nothing is to be done for v to run the version with
// that digest: it does, or it cannot.
func (vs *versions) settled(v *version, digest string) bool {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	return v.runner.Digest() == digest || v.refused == digest && !v.missing
}

// forgetRefusal has v report no refusal of a version that d does not want any more.
func (vs *versions) forgetRefusal(v *version, d *broker.Deployment) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if v.refused != d.Digest && v.refused != d.OnTrial() {
		v.refused, v.refusal = "", ""
	}
}

// report adds to the monitor of a queue what is known of versions.
func (vs *versions) report(m *broker.MonitorReport) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if v := vs.queues[m.Queue]; v != nil {
		m.Refused, m.Refusal, m.MemoryLimit = v.refused, v.refusal, v.runner.Info().Limits.Memory
		m.Capabilities, m.Unlisted = capabilityLines(v.runner.Capabilities()), v.unlisted
		if v.trial != nil {
			v.trial.report(m)
		}
	}
}

// close frees what is loaded, after the host has ended.
func (vs *versions) close(ctx context.Context) {
	for _, v := range vs.plugins {
		vs.endTrial(v, nil)
	}
	vs.closing.Wait()
	for _, v := range vs.plugins {
		if err := v.runner.Close(ctx); err != nil {
			vs.log.Warn("failed to close a plugin", slog.String("plugin", v.name), slog.Any("error", err))
		}
	}
}
