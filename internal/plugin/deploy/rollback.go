package deploy

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy/internal/life"
	"parley/internal/plugin/registry"
)

// meetSource reconciles d with the config file's module, and reports whether d changed.
func (mgr *Manager) meetSource(v *pluginState, d model.Deployment) (model.Deployment, bool) {
	if v.source.Digest == "" {
		return d, false
	}
	if known, _ := d.Version(v.source.Digest); known.Aborted && v.sourceChanged && !v.registered {
		mgr.Log.Warn("the config file's module is not deployed, because it was aborted as a canary; parley plugin deploy ships it regardless",
			slog.String("plugin", v.name), slog.String("version", model.ShortDigest(known.Digest)))
	} else if v.sourceChanged && !v.registered && isEarlierSource(&d, v.source.Digest) {
		return restoreSource(d, v.source), true
	}
	source := v.source
	source.Unstarted = v.status.State == life.Failed && v.status.Wants == source.Digest
	return d.Meet(source, !v.registered)
}

// isEarlierSource reports whether digest is a former source, so that a host starting with it would be assumed to have an outdated
// config file. The current source is not, so the second host to see a change does not undo what an operator did since the first.
func isEarlierSource(d *model.Deployment, digest string) bool {
	_, kept := d.Version(digest)
	return d.Source != "" && d.Source != digest && (kept || slices.Contains(d.OtherSources, digest))
}

// restoreSource makes an earlier source the current one, and runs it.
func restoreSource(d model.Deployment, source model.DeployedVersion) model.Deployment {
	if slices.Index(d.WayBack(), source.Digest) > 0 {
		d, _ = d.RollBack(source.Digest) // the version is in the history. Unlike a deploy, this also withdraws the later versions from workflows
	}
	d, _ = d.Deploy(source).Sign(source.Digest, source.Signatures)
	d.OtherSources = slices.DeleteFunc(slices.Clone(d.OtherSources), func(digest string) bool { return digest == source.Digest })
	d, _ = d.Meet(source, true)
	return d
}

// SourceStore is the part of model.Deployments that RestoreSources and WithoutReplacedSources need.
type SourceStore interface {
	// Deployment reads the record of a plugin.
	Deployment(ctx context.Context, plugin string) (model.Deployment, error)
	// StoreModule returns the module's digest.
	StoreModule(ctx context.Context, code []byte) (string, error)
	// ChangeDeployment replaces a record, unless it has changed since it was read.
	ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error)
}

// RestoreSources deploys each source of f that is an earlier version of its plugin, which a starting host would not do. New sources are
// left to the hosts, which validate them. After an error it can be repeated.
func RestoreSources(ctx context.Context, store SourceStore, registries registry.Client, f *config.File, dryRun bool) ([]model.Change, error) {
	var changes []model.Change
	for i := range f.Plugins {
		p := &f.Plugins[i]
		d, err := store.Deployment(ctx, p.Name)
		if err != nil {
			return changes, err
		}
		if p.Source == "" || d.Source == "" { // hosts run the module in their config file, if it has one
			continue
		}
		m, err := Load(ctx, registries, f.Path(p.Source))
		if m.Code == nil { // the hosts decide what to do about unreadable signatures
			return changes, f.Refuse(err, "plugins", i, "source")
		}
		source := model.DeployedVersion{Digest: Digest(m.Code), Bytes: len(m.Code), From: m.From, Signatures: m.Signatures}
		if !isEarlierSource(&d, source.Digest) {
			continue
		}
		if !dryRun {
			if err := storeRestored(ctx, store, p.Name, source, m.Code); err != nil {
				return changes, err
			}
		}
		detail := "source " + model.ShortDigest(d.Source) + " → " + model.ShortDigest(source.Digest)
		changes = append(changes, model.Change{Action: model.ActionAlter, Kind: "plugin", Name: p.Name, Detail: detail})
	}
	return changes, nil
}

func storeRestored(ctx context.Context, store SourceStore, plugin string, source model.DeployedVersion, code []byte) error {
	if _, err := store.StoreModule(ctx, code); err != nil {
		return err
	}
	_, err := update(ctx, store, plugin, func(d model.Deployment) (model.Deployment, bool, error) {
		return restoreSource(d, source), isEarlierSource(&d, source.Digest), nil
	})
	return err
}

// update reads a deployment, and stores the result of change if that reports one. It starts again if another change was quicker.
func update(ctx context.Context, store SourceStore, plugin string, change func(model.Deployment) (model.Deployment, bool, error)) (model.Deployment, error) {
	for {
		was, err := store.Deployment(ctx, plugin)
		if err != nil {
			return was, err
		}
		to, isChanged, err := change(was)
		if err != nil || !isChanged {
			return was, err
		}
		if to, err = store.ChangeDeployment(ctx, was, to); !errors.Is(err, broker.ErrDeployedMeanwhile) {
			return to, err
		}
	}
}
