package deploy

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
	"parley/internal/text/english"
)

const (
	holdEvery  = time.Minute // far below the broker's one-hour hold expiry
	holdMemory = time.Hour   // a host repeats holds up to this age when it reconnects
)

// pinnedVersions loads the earlier versions of one plugin for its workflows, and unloads them when idle. It implements host.PinnedVersions.
type pinnedVersions struct {
	mgr       *Manager
	plugin    *pluginState
	warnedFor atomic.Value // the versions of the last warnOfOtherVersions

	largeLoads       context.Context
	cancelLargeLoads context.CancelFunc

	holding sync.Mutex // guards held, and makes attempts wait for one upload
	held    map[string]ownHold

	// Guarded by the mutex of mgr.loaded.
	loaded map[string]*loadedVersion // by digest
	closed bool
}

// ownHold is a hold that this host has made. A hold keeps a module stored for pinned workflows.
type ownHold struct {
	version model.DeployedVersion
	renewed time.Time
}

// Withdrawn implements host.PinnedVersions. A version is withdrawn if no series of rollbacks leads to it.
func (p *pinnedVersions) Withdrawn(digest string) bool {
	d := p.plugin.deployment.Load()
	return d != nil && stranded.IsWithdrawn(d, digest)
}

// Hold implements host.PinnedVersions. A module from the config file reaches Redis here, if no deployment has stored it.
func (p *pinnedVersions) Hold(ctx context.Context, digest string) error {
	p.holding.Lock()
	defer p.holding.Unlock()
	if time.Since(p.held[digest].renewed) < holdEvery {
		return nil
	}
	version, err := p.describe(ctx, digest)
	if err == nil {
		err = p.storeHold(ctx, version)
	}
	if err == nil {
		p.held[digest] = ownHold{version, time.Now()}
	}
	return err
}

// describe returns the details and signatures of a version, which a hold must not lose.
func (p *pinnedVersions) describe(ctx context.Context, digest string) (model.DeployedVersion, error) {
	d, err := p.mgr.store.Deployment(ctx, p.plugin.name)
	if version, deployed := d.Version(digest); deployed || err != nil {
		return version, err
	}
	if digest == p.plugin.source.Digest {
		return p.plugin.source, nil
	}
	held, err := p.mgr.store.HeldVersions(ctx)
	if i := slices.IndexFunc(held, func(v model.HeldVersion) bool { return v.Digest == digest }); i >= 0 {
		return held[i].DeployedVersion, nil
	}
	return model.DeployedVersion{Digest: digest}, err
}

func (p *pinnedVersions) storeHold(ctx context.Context, version model.DeployedVersion) error {
	hold := model.HeldVersion{DeployedVersion: version, Plugin: p.plugin.name, Queue: p.plugin.queue}
	if err := p.mgr.store.HoldVersion(ctx, hold); !errors.Is(err, broker.ErrUnknownModule) {
		return err
	}
	if err := p.mgr.storeModule(ctx, version.Digest); err != nil {
		return err
	}
	return p.mgr.store.HoldVersion(ctx, hold)
}

// restoreHolds repeats this host's recent holds, which Redis may have lost while it kept or regains their workflows.
func (p *pinnedVersions) restoreHolds(ctx context.Context) error {
	p.holding.Lock()
	defer p.holding.Unlock()
	for digest, hold := range p.held {
		if time.Since(hold.renewed) > holdMemory {
			delete(p.held, digest)
		} else if err := p.storeHold(ctx, hold.version); err != nil && !errors.Is(err, broker.ErrUnknownModule) {
			return err
		}
	}
	return nil
}

// forgetDropped keeps restoreHolds from bringing back a version that a deploy has dropped, to make room.
func (p *pinnedVersions) forgetDropped(before, now *model.Deployment) {
	p.holding.Lock()
	defer p.holding.Unlock()
	for _, v := range before.History {
		if _, isKept := now.Version(v.Digest); !isKept && now.Revision > before.Revision {
			delete(p.held, v.Digest)
		}
	}
}

// warnOfOtherVersions logs how many workflows do not run this host's version, once for each set of versions. Only those on a withdrawn
// version need an operator.
func (p *pinnedVersions) warnOfOtherVersions(held []model.HeldVersion, running string) {
	var trial string
	if d := p.plugin.deployment.Load(); d != nil {
		trial = d.OnTrial()
	}
	var jobs, stranded int64
	versions := running
	for _, v := range held {
		if v.Queue != p.plugin.queue || v.Digest == running || v.Digest == trial || v.Jobs == 0 {
			continue
		}
		if jobs += v.Jobs; p.Withdrawn(v.Digest) {
			stranded, versions = stranded+v.Jobs, versions+v.Digest
		}
	}
	if jobs == 0 || p.warnedFor.Swap(versions) == versions {
		return
	}
	log := p.mgr.Log.With(slog.String("plugin", p.plugin.name), slog.String("version", model.ShortDigest(running)))
	if stranded > 0 {
		log.Warn("unfinished jobs are left on a withdrawn version of the plugin, instead of this one", slog.Int64("jobs", stranded),
			slog.String("remedy", english.Command("job upgrade %s --recover", p.plugin.queue)))
		return
	}
	log.Info("unfinished jobs are pinned to other versions of the plugin, and go on with that code", slog.Int64("jobs", jobs),
		slog.String("remedy", english.Command("job upgrade %s", p.plugin.queue)))
}

func (mgr *Manager) runningVersions() map[*pinnedVersions]string {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	running := map[*pinnedVersions]string{}
	for _, v := range mgr.plugins {
		if v.runner != nil {
			running[v.pinned] = v.runner.Digest()
		}
	}
	return running
}

// tendHolds follows a start, a reload or a switch of versions. It renews the holds of the running versions, releases those that no workflow needs,
// and warns of workflows on other versions. After a failure, collectModules calls it again.
func (mgr *Manager) tendHolds(ctx context.Context) {
	held, _ := mgr.store.HeldVersions(ctx)
	if len(held) == 0 {
		return
	}
	for pinned, digest := range mgr.runningVersions() {
		pinned.tend(ctx, held, digest)
	}
	_ = mgr.store.ReleaseVersions(ctx)
}

// tendHoldsAfterSwitch reads only the holds of v if that is a template's plugin, of which there can be thousands.
func (mgr *Manager) tendHoldsAfterSwitch(ctx context.Context, v *pluginState) {
	if v.onDemand == nil {
		mgr.tendHolds(ctx)
	} else if digest, isRunning := mgr.runningVersions()[v.pinned]; isRunning {
		held, _ := mgr.demand.served.Load().HeldVersions(ctx, v.name)
		v.pinned.tend(ctx, held, digest)
	}
}

func (p *pinnedVersions) tend(ctx context.Context, held []model.HeldVersion, running string) {
	p.warnOfOtherVersions(held, running)
	// `job upgrade` must find the running version, even if that comes from a config file and has started no workflow. It reports a failure.
	if slices.ContainsFunc(held, func(v model.HeldVersion) bool { return v.Queue == p.plugin.queue && v.Jobs > 0 }) {
		_ = p.Hold(ctx, running)
	}
}

// Load implements host.PinnedVersions.
func (p *pinnedVersions) Load(ctx context.Context, digest string) (host.Runner, error) {
	version := p.use(digest)
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-version.ready:
	}
	if version.err != nil {
		return nil, version.err
	}
	return version.runner, nil
}

// compile checks the version's signature and grants as for a deploy, against the current config file.
func (p *pinnedVersions) compile(ctx context.Context, digest string) (*guest.Plugin, error) {
	held, err := p.mgr.store.HeldVersions(ctx)
	if err != nil {
		return nil, err
	}
	for _, version := range held {
		if version.Digest == digest {
			p.mgr.verifier.add(digest, version.Signatures)
		}
	}
	code, err := p.mgr.cache.get(ctx, p.mgr.store, digest)
	if err != nil {
		return nil, err
	}
	if len(code) > largeModule {
		ctx = p.largeLoads
	}
	result := p.mgr.compile(ctx, p.plugin, &backgroundLoad{}, digest, code)
	if result.err != nil && ctx.Err() != nil {
		return nil, errors.New("the host shut down while compiling it")
	}
	return result.runner, result.err
}
