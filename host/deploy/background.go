package deploy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/broker"
	"parley/host/guest"
)

const (
	// largeModule is the size above which a module is compiled in the background, so that other plugins start and switch versions meanwhile.
	largeModule = 8 << 20

	progressInterval = 5 * time.Second
)

// errCompiling means that follow will be woken when a version has compiled.
var errCompiling = errors.New("it is still compiling")

// loadResult is a started version, or why it did not start.
type loadResult struct {
	runner *guest.Plugin
	err    error
	took   time.Duration
}

// backgroundLoad is the compilation of a large version.
type backgroundLoad struct {
	digest string
	silent bool
	cancel context.CancelFunc
	result chan loadResult // receives one result
}

// loadInBackground begins to compile a version of v. A later call of load takes the result.
func (mgr *Manager) loadInBackground(ctx context.Context, v *pluginState, digest string, code []byte, silent bool) {
	ctx, cancel := context.WithCancel(ctx)
	load := &backgroundLoad{digest, silent, cancel, make(chan loadResult, 1)}
	v.loading = load
	go func() {
		defer cancel()
		load.result <- v.timedCompile(ctx, code, silent)
		mgr.requestRecheck()
	}()
}

func (v *pluginState) timedCompile(ctx context.Context, code []byte, silent bool) loadResult {
	began := time.Now()
	runner, err := v.compile(ctx, code, silent)
	return loadResult{runner, err, time.Since(began)}
}

// cancelOutdatedLoad stops compiling a version that d no longer names.
func (v *pluginState) cancelOutdatedLoad(d *broker.Deployment) {
	if v.loading != nil && v.loading.digest != d.Digest && v.loading.digest != d.OnTrial() {
		v.cancelLoad()
	}
}

// cancelLoad discards the background compilation of v, if any, without waiting for it.
func (v *pluginState) cancelLoad() {
	load := v.loading
	if load == nil {
		return
	}
	v.loading = nil
	load.cancel()
	go func() {
		result := <-load.result
		if result.runner != nil {
			_ = result.runner.Close(context.Background()) // no attempt is running in it
		}
	}()
}

// start compiles and starts a version of v. The log and the heartbeat show the progress of a large one.
func (v *pluginState) start(ctx context.Context, version *guest.Plugin) error {
	size := version.Info().Size
	if size <= largeModule {
		return version.Start(ctx)
	}
	v.compiling.Add(1)
	defer v.compiling.Add(-1)
	began, result := time.Now(), make(chan error, 1)
	go func() { result <- version.Start(ctx) }()
	progress := time.NewTicker(progressInterval)
	defer progress.Stop()
	for {
		select {
		case err := <-result:
			return err
		case <-progress.C:
			v.log.Info("compiling a large module", slog.String("plugin", v.name), slog.String("sha256", version.Digest()),
				slog.Int("bytes", size), slog.Duration("elapsed", time.Since(began).Round(time.Second)))
		}
	}
}
