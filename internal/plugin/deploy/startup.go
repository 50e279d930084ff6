package deploy

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/text/english"
)

// startupWait is how long a host waits for its plugins before it starts without the rest. Most come from the cache.
const startupWait = 2 * time.Second

// Start compiles the deployed version of each plugin, or else the config file's. It waits two seconds at most; slower plugins go on compiling until
// ctx ends, and Run activates them.
func (mgr *Manager) Start(ctx context.Context, store Store) error {
	mgr.store = store
	began := time.Now()
	return mgr.startAll(ctx, mgr.plugins, func(*pluginState) bool { return time.Since(began) < startupWait })
}

// startAll takes the place of follow for the plugins of a host that starts or reloads, while one of them is not up and isAwaited. It returns an
// error if the config file is at fault: its source does not start, or it leaves a running plugin without a version.
func (mgr *Manager) startAll(ctx context.Context, plugins []*pluginState, isAwaited func(*pluginState) bool) error {
	deployed, err := mgr.deployments(ctx)
	if err != nil {
		return err
	}
	for _, v := range plugins {
		d, _ := mgr.meetSource(v, deployed[v.name])
		mgr.logOverride(ctx, v, &d)
		d.Shadow = "" // it can come later
		mgr.step(ctx, v, life.Wanted{HasWork: true})
		mgr.deliver(ctx, v, d)
	}
	for plugins := slices.Clone(plugins); ctx.Err() == nil; {
		for _, v := range plugins {
			if v.status.State != life.Loading || !v.load.hasEnded() {
				continue
			}
			result := &v.load.result
			isSource := v.load.digest == v.source.Digest && result.cause != life.CompileLimit
			if v.runner == nil && result.runner == nil && (isSource || v.replaces != "") && ctx.Err() == nil {
				return v.startError(v.load.digest, result.err)
			}
			mgr.finishLoad(ctx, v)
		}
		mgr.serveQueue(ctx, &life.Queue{}, plugins)
		plugins = slices.DeleteFunc(plugins, func(v *pluginState) bool { return !v.isStarting() })
		if !slices.ContainsFunc(plugins, isAwaited) {
			break
		}
		select {
		case <-mgr.loadEnded:
		case <-time.After(busyTendInterval):
		}
	}
	return nil
}

func (v *pluginState) isStarting() bool {
	return v.status.State == life.Queued || v.status.State == life.Loading
}

// TryStart takes the place of Start in a check of the config file. It starts and closes the plugins one at a time, and changes nothing. Without
// Options.Connect, those are the file's sources.
func (mgr *Manager) TryStart(ctx context.Context) error {
	for _, v := range mgr.plugins {
		d, err := mgr.deploymentOf(ctx, v.name)
		if err != nil {
			return err
		}
		if d, _ = mgr.meetSource(v, d); v.wantedIn(&d) == "" {
			continue
		}
		result := mgr.loadFirstOf(ctx, v, &backgroundLoad{}, v.candidates(&d), v.checked)
		v.checked = nil
		switch {
		case result.runner != nil:
			mgr.closeVersion(ctx, v, result.runner)
		case result.cause == life.Unavailable:
			return result.err
		default:
			return v.startError(v.wantedIn(&d), result.err)
		}
	}
	return nil
}

// startError blames the config file for a version that does not start.
func (v *pluginState) startError(digest string, err error) error {
	if digest == v.source.Digest {
		return v.file.Refuse(err, "plugins", v.index, "source")
	}
	return broker.ErrInvalid.With("the deployed version %s of plugin %s cannot run with this config file: %s", model.ShortDigest(digest), v.name, errorText(err))
}

// logOverride explains how to run the config file's source when another version is deployed. If config files have named several sources, somebody
// may have restored this one on purpose, so that is a warning.
func (mgr *Manager) logOverride(ctx context.Context, v *pluginState, d *model.Deployment) {
	if d.Digest == "" || v.source.Digest == "" || d.Digest == v.source.Digest {
		return
	}
	level := slog.LevelInfo
	if len(d.OtherSources) > 0 {
		level = slog.LevelWarn
	}
	remedy := english.Command("plugin deploy %s", v.name) + ", with the source as --file, --dir or --from"
	if _, kept := d.Version(v.source.Digest); kept {
		remedy = english.Command("plugin rollback %s --to %s", v.name, model.ShortDigest(v.source.Digest))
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
