package deploy

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
)

// step gives an event to the lifecycle of v, performs the actions that follow, and publishes the new status.
func (mgr *Manager) step(ctx context.Context, v *pluginState, e life.Event) {
	for _, action := range v.life.Step(time.Now(), e) {
		mgr.perform(ctx, v, action)
	}
	before, now := v.status, v.life.Status()
	if now == before {
		return
	}
	mgr.mu.Lock()
	v.status = now
	mgr.mu.Unlock()
	if v.host != nil && (now.Outcome != before.Outcome || now.State == life.Running) { // a deploy command may be waiting
		v.host.RequestHeartbeat()
	}
}

func (mgr *Manager) perform(ctx context.Context, v *pluginState, action life.Action) {
	switch action {
	case life.BeginLoad:
		mgr.beginLoad(ctx, v)
	case life.CancelLoad:
		mgr.cancelLoad(v)
	case life.Install:
		mgr.install(ctx, v, v.load.result.runner)
	case life.StartTrial:
		mgr.setVersions(v, v.runner, v.load.trial)
		v.trial.start(ctx)
		mgr.Log.Info("started a canary or shadow", v.logAttrs(v.trial.next.Digest(), slog.String("beside", v.runner.Digest()), slog.Float64("share", v.trial.share))...)
	case life.EndTrial:
		mgr.endTrial(ctx, v)
	case life.Activate:
		mgr.activate(ctx, v)
	case life.Pause: // it stays in the heartbeat until its attempts have ended, which a deletion or a new secret waits for
		_ = v.host.Activate(v.queue, false) // cannot fail: the host has the queue
	case life.EndBatchWait:
		v.host.EndBatchWait(v.queue)
	case life.ReportFailure:
		mgr.reportFailure(ctx, v, v.load.digest, v.life.Status())
	case life.ScheduleRetry:
		time.AfterFunc(time.Until(v.life.Status().RetryAt), func() { mgr.changes.add(v.name) })
	case life.Unload:
		mgr.unload(ctx, v)
	case life.Recheck:
		mgr.demand.announced.add(v.name)
	}
}

// deliver tells v its deployment.
func (mgr *Manager) deliver(ctx context.Context, v *pluginState, d model.Deployment) {
	v.deployment.Store(&d)
	mgr.verifier.learn(&d)
	stable, _ := d.Version(d.Digest)
	e := life.Deployed{Bytes: cmp.Or(stable.Bytes, v.source.Bytes), IsStored: d.Digest != "", Share: d.Canary.Share, IsStaged: d.IsStaged()}
	e.Stable = life.Version{Digest: v.wantedIn(&d), Trust: mgr.verifier.trust(v.wantedIn(&d))}
	if digest := d.OnTrial(); digest != "" {
		e.Trial = life.Version{Digest: digest, Trial: d.Trial, Trust: mgr.verifier.trust(digest)}
	}
	mgr.step(ctx, v, e)
}

// finishLoad gives v the result of its load, if that has ended. The caller has just delivered the deployment, so the version is still wanted.
func (mgr *Manager) finishLoad(ctx context.Context, v *pluginState) {
	load := v.load
	if load == nil || !load.hasEnded() || ctx.Err() != nil { // the end of ctx may be why it failed
		return
	}
	result := &load.result
	if result.runner != nil {
		if err := mgr.confirm(ctx, v, load); err != nil {
			mgr.closeLater(ctx, v, result.runner)
			*result = loadResult{err: err, cause: life.Unavailable}
		}
	}
	e := life.Loaded{Started: digestOf(result.runner), Took: load.took}
	if result.err != nil && (result.runner == nil || v.replaces == "") { // in a reload, the running plugin has reported the rejection
		e.Cause, e.Reason = result.cause, errorText(result.err)
	}
	mgr.step(ctx, v, e)
	if v.load == load {
		v.load = nil
	}
}

// confirm does in Redis what must precede the first message of a loaded version.
func (mgr *Manager) confirm(ctx context.Context, v *pluginState, load *backgroundLoad) error {
	role := v.life.Load().Role
	if role == life.Canary || role == life.Shadow {
		load.trial = newTrial(mgr, v.deployment.Load(), v.runner, load.result.runner)
		if err := load.trial.exchange(ctx); err != nil || role == life.Shadow { // a canary must not get the groups that fell back
			return err
		}
	}
	return mgr.recordStart(ctx, v, load.result.runner.Digest())
}

// recordStart notes that a version gets messages. From then on, no starting host falls back from it.
func (mgr *Manager) recordStart(ctx context.Context, v *pluginState, digest string) error {
	if seen, _ := v.deployment.Load().Version(digest); !seen.Unstarted {
		return nil
	}
	_, err := update(ctx, mgr.store, v.name, func(d model.Deployment) (model.Deployment, bool, error) {
		i := slices.IndexFunc(d.History, func(version model.DeployedVersion) bool { return version.Digest == digest })
		if i < 0 && digest != v.source.Digest { // a source may not be registered yet
			return d, false, broker.ErrDeployedMeanwhile.With("version %s was withdrawn", model.ShortDigest(digest))
		}
		if i < 0 || !d.History[i].Unstarted {
			return d, false, nil
		}
		d.History = slices.Clone(d.History)
		d.History[i].Unstarted = false
		return d, true, nil
	})
	return err
}

func (mgr *Manager) setVersions(v *pluginState, stable *guest.Plugin, t *trial) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	v.runner, v.trial = stable, t
	if v.host != nil {
		_, _ = v.host.SetRunner(v.queue, v.hostRunner()) // cannot fail: the host has the queue
	}
}

// install makes next the stable version of v, and frees the previous one.
func (mgr *Manager) install(ctx context.Context, v *pluginState, next *guest.Plugin) {
	before := v.runner
	mgr.setVersions(v, next, nil)
	if before != nil || v.life.IsPermanent && next.Digest() != v.source.Digest {
		mgr.Log.Info("a plugin switched versions", v.logAttrs(next.Digest(), slog.String("before", digestOf(before)))...)
	}
	mgr.closeLater(ctx, v, before)
}

func (mgr *Manager) endTrial(ctx context.Context, v *pluginState) {
	if t := v.trial; t != nil {
		t.end()
		t.loops.Wait()
		mgr.setVersions(v, v.runner, nil)
		mgr.closeLater(ctx, v, t.next)
	}
}

func (mgr *Manager) activate(ctx context.Context, v *pluginState) {
	if v.host == nil {
		return
	}
	_ = v.host.Activate(v.queue, true) // cannot fail: the host has the queue
	level := slog.LevelDebug
	if v.life.IsPermanent {
		level = slog.LevelInfo
		mgr.closing.Go(func() { mgr.tendHolds(ctx) }) // collectModules may have passed while it compiled, and returns only after an hour
	}
	mgr.Log.Log(ctx, level, "a plugin is ready", slog.String("plugin", v.name), slog.String("queue", v.queue))
}

// closeLater frees a replaced version, if there is one, once its attempts have ended.
func (mgr *Manager) closeLater(ctx context.Context, v *pluginState, old *guest.Plugin) {
	if old != nil {
		mgr.closing.Go(func() {
			mgr.closeVersion(context.Background(), v, old)
			mgr.tendHoldsAfterSwitch(ctx, v)
		})
	}
}

func (mgr *Manager) closeVersion(ctx context.Context, v *pluginState, version *guest.Plugin) {
	if version == nil {
		return
	}
	if err := version.Close(ctx); err != nil {
		mgr.Log.Warn("failed to close a plugin version", slog.String("plugin", v.name), slog.Any("error", err))
	}
}

// free frees all that v has. No host runs it any more.
func (mgr *Manager) free(ctx context.Context, v *pluginState) {
	v.host = nil
	mgr.cancelLoad(v)
	mgr.endTrial(ctx, v)
	v.pinned.close()
	mgr.closeVersion(ctx, v, v.checked)
	mgr.closeVersion(ctx, v, v.runner)
	if v.onDemand != nil && v.onDemand.close != nil {
		v.onDemand.close()
	}
}
