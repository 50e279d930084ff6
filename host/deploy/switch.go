package deploy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"parley/broker"
	"parley/host/guest"
)

// logOverride explains how to run the config file's source when another version is deployed. If config files have named several sources, somebody
// may have restored this one on purpose, so that is a warning.
func (mgr *Manager) logOverride(ctx context.Context, v *pluginState, d *broker.Deployment) {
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
	text := "the deployed version overrides the config file's unchanged source"
	if known, _ := d.Version(v.source.Digest); known.Aborted {
		text = "the config file's source did not pass its trial as a canary, so the deployed version runs"
	} else if isEarlierSource(d, v.source.Digest) {
		text = "the config file's source is an earlier version, which a starting host does not roll back to"
		remedy = "parley apply --allow-rollback with this file, or " + remedy
	}
	mgr.Log.Log(ctx, level, text, slog.String("plugin", v.name), slog.String("sha256", d.Digest),
		slog.String("source", v.source.From), slog.String("to_run_the_source", remedy))
}

// deployedStarter starts the deployed version of a plugin, or else the config file's.
type deployedStarter struct {
	mgr    *Manager
	v      *pluginState
	d      broker.Deployment // at startup
	source *guest.Plugin
}

// Info implements starter. Its size is that of the largest module that Start expects to compile.
func (s *deployedStarter) Info() guest.Info {
	info := s.source.Info()
	stable, _ := s.d.Version(s.d.Digest)
	canary, _ := s.d.Version(s.d.Canary.Digest)
	info.Size = max(cmp.Or(stable.Bytes, info.Size), canary.Bytes)
	return info
}

// Start implements starter. A canary must be up before the first attempt, so that its groups stay with it. A shadow can come later.
func (s *deployedStarter) Start(ctx context.Context) error {
	if err := s.startLatest(ctx); err != nil {
		return err
	}
	if s.d.Canary.Digest != "" {
		_ = s.mgr.startTrial(ctx, s.v, &s.d) // follow retries and reports
	}
	return nil
}

// startLatest starts the newest deployed version that can run here, or else the config file's. It leaves the rejection event to follow, which knows
// what runs instead.
func (s *deployedStarter) startLatest(ctx context.Context) error {
	for _, digest := range s.d.WayBack() {
		if digest == s.v.source.Digest {
			break
		}
		var next *guest.Plugin
		code, err := s.mgr.cache.get(ctx, s.mgr.store, digest)
		if err == nil {
			next, err = s.v.compile(ctx, code, false)
		}
		if err == nil {
			s.mgr.switchTo(s.v, next)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.mgr.Log.Warn("a version failed to start; trying the previous one", slog.String("plugin", s.v.name), slog.String("sha256", digest), slog.Any("error", err))
	}
	return s.v.start(ctx, s.source)
}

// switchTo makes next the running version of v and frees the previous one.
func (mgr *Manager) switchTo(v *pluginState, next *guest.Plugin) {
	v.cancelRetry()
	before := mgr.install(v, next)
	mgr.reportChange()
	mgr.Log.Info("a plugin switched versions", slog.String("plugin", v.name), slog.String("queue", v.queue), slog.String("sha256", next.Digest()),
		slog.String("before", before.Digest()))
	mgr.closeLater(v, before)
}

// load compiles a version of v, and reports it as rejected if it cannot run here. A silent version does not log. For a large module it returns
// errCompiling until the result is there.
func (mgr *Manager) load(ctx context.Context, v *pluginState, digest string, silent bool) (*guest.Plugin, error) {
	if v.loading != nil && v.loading.digest == digest && v.loading.silent == silent {
		select {
		case result := <-v.loading.result:
			v.loading = nil
			return mgr.finishLoad(ctx, v, digest, result)
		default:
			return nil, errCompiling
		}
	}
	v.cancelLoad()
	code, err := mgr.cache.get(ctx, mgr.store, digest)
	if err != nil {
		if errors.Is(err, broker.ErrUnknownModule) || errors.Is(err, broker.ErrCorrupt) {
			mgr.reject(ctx, v, digest, err, true)
		}
		return nil, err
	}
	if len(code) > largeModule && v.followed {
		mgr.loadInBackground(ctx, v, digest, code, silent)
		return nil, errCompiling
	}
	return mgr.finishLoad(ctx, v, digest, v.timedCompile(ctx, code, silent))
}

func (mgr *Manager) finishLoad(ctx context.Context, v *pluginState, digest string, result loadResult) (*guest.Plugin, error) {
	switch {
	case ctx.Err() != nil:
		if result.runner != nil {
			_ = result.runner.Close(context.WithoutCancel(ctx)) // no attempt is running in it
		}
		return nil, ctx.Err()
	case result.err != nil:
		mgr.scheduleRestart(v, digest, result.err, result.took)
		mgr.reject(ctx, v, digest, result.err, false)
	}
	return result.runner, result.err
}

func (v *pluginState) compile(ctx context.Context, code []byte, silent bool) (*guest.Plugin, error) {
	if len(code) > largeModule { // on a busy machine, even decoding it is slow
		v.compiling.Add(1)
		defer v.compiling.Add(-1)
	}
	o, err := v.options(code)
	if err != nil {
		return nil, err
	}
	if silent {
		o.Log = nil
	}
	next, err := guest.Check(code, o)
	if errors.Is(err, guest.ErrCompileLimit) {
		return nil, startError{err}
	}
	if err != nil {
		return nil, err
	}
	if err := v.start(ctx, next); err != nil {
		_ = next.Close(ctx) // no attempt is running in it
		return nil, startError{err}
	}
	return next, nil
}

// closeLater frees a replaced version once its attempts have ended.
func (mgr *Manager) closeLater(v *pluginState, old *guest.Plugin) {
	mgr.closing.Go(func() {
		if err := old.Close(context.Background()); err != nil {
			mgr.Log.Warn("failed to close a plugin version", slog.String("plugin", v.name), slog.Any("error", err))
		}
		mgr.warnOfPinnedJobs(context.Background())
	})
}

// install makes next the running version of v and returns the previous one.
func (mgr *Manager) install(v *pluginState, next *guest.Plugin) (before *guest.Plugin) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	before, v.runner, v.rejected, v.rejection = v.runner, next, "", ""
	v.fault, v.restart = startFault{}, restart{}
	if mgr.host.Load() != nil {
		_, _ = mgr.host.Load().SetRunner(v.queue, next) // cannot fail: the host has the queue
	}
	return before
}
