package deploy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/system/sleep"
)

const (
	largeModule      = life.LargeModule // a host logs the progress of its compilation
	progressInterval = 5 * time.Second
)

// loadResult is a started version, or why it did not start. After a fallback it has both.
type loadResult struct {
	runner *guest.Plugin
	err    error
	cause  life.Cause
}

// backgroundLoad fetches, compiles and starts a version, so that no other plugin waits for that.
type backgroundLoad struct {
	digest   string
	isSilent bool // a shadow's log lines would pass for the stable version's
	cancel   context.CancelFunc
	starting atomic.Pointer[guest.Plugin]
	ended    context.Context // done once result and took are set
	result   loadResult
	took     time.Duration
	trial    *trial // made of the result, if that is for one
}

func (l *backgroundLoad) hasEnded() bool { return l.ended.Err() != nil }

func (l *backgroundLoad) isCompiled() bool {
	version := l.starting.Load()
	return l.hasEnded() || version != nil && version.Compilation() != nil
}

// beginLoad begins the load that the lifecycle of v asks for, and wakes the owner of v when it has ended.
func (mgr *Manager) beginLoad(ctx context.Context, v *pluginState) {
	wanted := v.life.Load()
	digests, checked := []string{wanted.Digest}, v.checked
	if wanted.Role == life.First {
		digests = v.candidates(v.deployment.Load())
	}
	ctx, cancel := context.WithCancel(ctx)
	ended, end := context.WithCancel(context.Background())
	load := &backgroundLoad{digest: wanted.Digest, isSilent: wanted.Role == life.Shadow, cancel: cancel, ended: ended}
	v.load, v.checked = load, nil
	go func() {
		defer cancel()
		began := time.Now()
		load.result = mgr.loadFirstOf(ctx, v, load, digests, checked)
		load.took = time.Since(began)
		end()
		mgr.changes.add(v.name)
		sleep.Wake(mgr.loadEnded)
	}()
}

// cancelLoad discards the load of v, if any, without waiting for it.
func (mgr *Manager) cancelLoad(v *pluginState) {
	load := v.load
	if load == nil {
		return
	}
	v.load = nil
	load.cancel()
	context.AfterFunc(load.ended, func() { mgr.closeVersion(context.Background(), v, load.result.runner) })
}

// loadFirstOf starts the first of some versions that can run here. It owns checked, the validated source, which may be nil.
func (mgr *Manager) loadFirstOf(ctx context.Context, v *pluginState, load *backgroundLoad, digests []string, checked *guest.Plugin) loadResult {
	if digestOf(checked) == digests[0] {
		for _, text := range v.sourceWarnings {
			mgr.Log.Warn(text)
		}
		defer mgr.showProgress(v, digests[0], v.source.Bytes)()
		return load.start(ctx, checked)
	}
	mgr.closeVersion(ctx, v, checked)
	first := mgr.loadVersion(ctx, v, load, digests[0])
	result := first
	for i, digest := range digests[1:] {
		if result.err == nil || result.cause == life.Unavailable || ctx.Err() != nil {
			break
		}
		mgr.Log.Warn("a version failed to start; trying the previous one", slog.String("plugin", v.name), slog.String("sha256", digests[i]), slog.Any("error", result.err))
		failed := result.err
		if result = mgr.loadVersion(ctx, v, load, digest); result.err == nil {
			return loadResult{result.runner, first.err, first.cause}
		}
		result.err = fmt.Errorf("%s; nor can version %s run: %s", errorText(failed), model.ShortDigest(digest), errorText(result.err))
	}
	return result
}

func (mgr *Manager) loadVersion(ctx context.Context, v *pluginState, load *backgroundLoad, digest string) loadResult {
	code, err := mgr.cache.get(ctx, mgr.store, digest)
	switch {
	case errors.Is(err, broker.ErrUnknownModule), errors.Is(err, broker.ErrCorrupt):
		return loadResult{err: err, cause: life.Missing}
	case err != nil:
		return loadResult{err: err, cause: life.Unavailable}
	}
	return mgr.compile(ctx, v, load, digest, code)
}

func (mgr *Manager) compile(ctx context.Context, v *pluginState, load *backgroundLoad, digest string, code []byte) loadResult {
	defer mgr.showProgress(v, digest, len(code))()
	o, err := v.options(code, mgr.Log.Warn)
	if err != nil {
		return failedLoad(err, life.Invalid)
	}
	if load.isSilent {
		o.Log = nil
	}
	version, err := guest.Check(code, o)
	if err != nil {
		return failedLoad(err, life.Invalid)
	}
	return load.start(ctx, version)
}

func failedLoad(err error, cause life.Cause) loadResult {
	if errors.Is(err, guest.ErrCompileLimit) {
		cause = life.CompileLimit
	}
	return loadResult{err: err, cause: cause}
}

// start compiles and starts a version, and frees one that does not start.
func (l *backgroundLoad) start(ctx context.Context, version *guest.Plugin) loadResult {
	l.starting.Store(version)
	if err := version.Start(ctx); err != nil {
		_ = version.Close(ctx) // no attempt is running in it
		return failedLoad(err, life.StartFailed)
	}
	return loadResult{runner: version}
}

// showProgress has the heartbeat report a load that takes long, so that deploys wait for it, until end is called. On a busy machine, that
// can be a small module's.
func (mgr *Manager) showProgress(v *pluginState, digest string, size int) (end func()) {
	began, ended := time.Now(), make(chan struct{})
	goesOn := func() bool {
		select {
		case <-ended:
			return false
		case <-time.After(progressInterval):
			return true
		}
	}
	go func() {
		if size <= largeModule && !goesOn() {
			return
		}
		v.compiling.Add(1)
		defer v.compiling.Add(-1)
		for goesOn() {
			if size > largeModule {
				mgr.Log.Info("compiling a large module", slog.String("plugin", v.name), slog.String("sha256", digest),
					slog.Int("bytes", size), slog.Duration("elapsed", time.Since(began).Round(time.Second)))
			}
		}
	}()
	return func() { close(ended) }
}
