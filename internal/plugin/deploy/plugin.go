package deploy

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/plugin/manifest"
)

// pluginState is one plugin of this host: its description, its lifecycle, and the versions that this has loaded.
type pluginState struct {
	description
	fileSource
	name, queue string
	pinned      *pinnedVersions // nil if the plugin is not managed; see rejectUnmanaged
	onDemand    *onDemand       // nil unless it is a template's

	// Owned by follow, and until then by Start or Prepare.
	life life.Plugin
	load *backgroundLoad // nil: none
	host *host.Host      // nil until that has the plugin

	deadlineTimer *time.Timer // see enforceTrialDeadline

	deployment atomic.Pointer[model.Deployment] // as last read
	compiling  atomic.Int32                     // above 0 while a large version compiles

	// Their owner changes these with Manager.mu held.
	status life.Status
	runner *guest.Plugin // nil until a version has started
	trial  *trial        // nil: none
}

// description is how a plugin runs, whether an entry of the config file says so or a template.
type description struct {
	file       *config.File
	index      int // in file.Plugins
	activation host.PluginConfig
	unlisted   string                                                                // capabilities of a version without a list of its own, one a line
	options    func(module []byte, warn func(string, ...any)) (guest.Options, error) // fails if the module lacks a signature or a grant
}

// newPlugin returns an idle plugin without a description.
func (mgr *Manager) newPlugin(name, queue string) *pluginState {
	v := &pluginState{name: name, queue: broker.ParsePath(queue).String()}
	v.pinned = &pinnedVersions{mgr: mgr, plugin: v, held: map[string]ownHold{}, loaded: map[string]*loadedVersion{}}
	v.pinned.largeLoads, v.pinned.cancelLargeLoads = context.WithCancel(context.Background())
	return v
}

// describe makes v plugin i of f. provide adds the host's resources to the options of each version.
func (mgr *Manager) describe(v *pluginState, f *config.File, i int, provide func(*guest.Options)) {
	p := &f.Plugins[i]
	v.description = description{file: f, index: i, activation: Activation(p, nil), unlisted: capabilityLines(guest.Unlisted(GuestOptions(p).Capabilities))}
	v.activation.Queue, v.activation.Pinned = v.queue, v.pinned
	v.options = func(module []byte, warn func(string, ...any)) (guest.Options, error) {
		if err := mgr.verifier.check(p.Name, module); err != nil {
			return guest.Options{}, f.Refuse(err, "host", "require_signature")
		}
		o, err := grantedOptions(f, i, module, warn)
		provide(&o)
		return o, err
	}
}

// grantedOptions returns what a module's manifest asks for and f grants to plugin i.
func grantedOptions(f *config.File, i int, module []byte, warn func(string, ...any)) (o guest.Options, err error) {
	m, err := manifest.Of(module)
	if err != nil {
		return o, f.Refuse(err, "plugins", i, "source")
	}
	p, err := Grant(f, i, m, warn)
	if err != nil {
		return o, err
	}
	o = GuestOptions(&p)
	o.DenialRemedy = denialRemedy(f, i, m)
	o.CacheDir, o.TrustCache = CacheDir(f.Host.Cache), bool(f.Host.TrustCache)
	o.CompileMemory, o.CompileTime = int64(orZero(f.Host.CompileMemory)), time.Duration(orZero(f.Host.CompileTime))
	return o, nil
}

// wantedIn returns the digest of the version that should run, or "" before the first deploy of a plugin without a source.
func (v *pluginState) wantedIn(d *model.Deployment) string { return cmp.Or(d.Digest, v.source.Digest) }

// candidates returns the versions with which v may begin, best first. Only a version that no host has started gives way to the one before it.
// Otherwise a replaced version would get the messages of its successor.
func (v *pluginState) candidates(d *model.Deployment) []string {
	digests := []string{v.wantedIn(d)}
	if digests[0] == v.source.Digest {
		return digests
	}
	for _, digest := range d.WayBack() {
		version, _ := d.Version(digest)
		if !version.Unstarted || version.Before == "" || slices.Contains(digests, version.Before) {
			break
		}
		digests = append(digests, version.Before)
	}
	if v.replaces != "" && !slices.Contains(digests, v.replaces) {
		digests = append(digests, v.replaces)
	}
	return digests
}

// hostConfig returns v as a host should get it now.
func (v *pluginState) hostConfig() host.PluginConfig {
	c := v.activation
	c.Runner, c.Paused = v.hostRunner(), v.status.State != life.Running
	return c
}

func (v *pluginState) hostRunner() host.Runner {
	switch {
	case v.trial != nil:
		return v.trial.runner()
	case v.runner != nil:
		return v.runner
	case v.status.Wants == v.source.Digest:
		return notStarted{v.source.Digest}
	}
	return notStarted{}
}

func (v *pluginState) logAttrs(digest string, more ...any) []any {
	return append([]any{slog.String("plugin", v.name), slog.String("queue", v.queue), slog.String("sha256", digest)}, more...)
}

// notStarted stands in for a plugin that runs no version. Its queue is paused.
type notStarted struct{ digest string }

// Run implements host.Runner.
func (notStarted) Run(_ context.Context, inv *host.Invocation) host.Result {
	return host.Result{Settlement: model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}}
}

// Digest implements host.Runner.
func (n notStarted) Digest() string { return n.digest }

// Close implements host.Runner.
func (notStarted) Close(context.Context) error { return nil }

// StandsIn tells the host that the plugin is still loading.
func (notStarted) StandsIn() {}

func digestOf(version *guest.Plugin) string {
	if version == nil {
		return ""
	}
	return version.Digest()
}
