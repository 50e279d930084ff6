package deploy

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"parley/broker"
	"parley/host/config"
	"parley/host/signature"
)

// verifier enforces require_signature. It collects signatures from files, registries and deployments, and checks every module itself.
type verifier struct {
	file           *config.File        // as at the start, since a reload does not change its host section
	onNewSignature func(digest string) // may be nil

	mu    sync.Mutex                                   // guards what follows
	keys  [][]signature.Key                            // for each file of trusted_keys; nil until open has read them
	known map[string]map[string]broker.ModuleSignature // by module digest, then by signature
}

// open reads the trusted keys, unless it already has. Only a caller that wants the error before the first check needs to call it.
func (t *verifier) open() error {
	f := t.file
	t.mu.Lock()
	defer t.mu.Unlock()
	if !f.Host.RequireSignature || t.keys != nil {
		return nil
	}
	keys := make([][]signature.Key, len(f.Host.TrustedKeys))
	for i := range keys {
		var err error
		if keys[i], err = trustedKeys(f, i); err != nil {
			return err
		}
	}
	t.keys = keys
	return nil
}

// reload reads the keys again. A file that cannot be read keeps its previous keys and gets an error.
func (t *verifier) reload(f *config.File) (failed []error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.keys {
		keys, err := trustedKeys(f, i)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		t.keys[i] = keys
	}
	return failed
}

// trustedKeys reads file i of trusted_keys.
func trustedKeys(f *config.File, i int) ([]signature.Key, error) {
	file := f.Host.TrustedKeys[i]
	text, err := config.ReadText(f.Path(file), signature.MaxKeyBytes)
	if err != nil {
		return nil, f.Refuse(broker.ErrInvalid.With("the key %s cannot be read: %v", file, err), "host", "trusted_keys", i)
	}
	keys, err := signature.ParseKeys(file, text)
	if err != nil {
		return nil, f.Refuse(err, "host", "trusted_keys", i)
	}
	return keys, nil
}

// add records unverified signatures of a module.
func (t *verifier) add(digest string, signatures []broker.ModuleSignature) {
	if len(signatures) == 0 {
		return
	}
	t.mu.Lock()
	if t.known == nil {
		t.known = map[string]map[string]broker.ModuleSignature{}
	}
	of := t.known[digest]
	if of == nil {
		of = map[string]broker.ModuleSignature{}
		t.known[digest] = of
	}
	before := len(of)
	for _, s := range signatures {
		of[string(s.Signature)] = s
	}
	more := len(of) > before
	t.mu.Unlock()
	if more && t.onNewSignature != nil {
		t.onNewSignature(digest)
	}
}

// check rejects a module without a trusted signature, if one is required (DP-8).
func (t *verifier) check(plugin string, module []byte) error {
	if !t.file.Host.RequireSignature {
		return nil
	}
	if err := t.open(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	digest := Digest(module)
	_, err := signature.Check(signature.Module{SHA256: digest, Code: module}, slices.Collect(maps.Values(t.known[digest])), slices.Concat(t.keys...))
	if err != nil {
		return broker.ErrUntrusted.With("plugin %s: %s; sign it with parley plugin sign (build a folder first with parley plugin build)", plugin, errorText(err))
	}
	return nil
}

// Verify returns an error if f requires a signature and m has none from a trusted key.
func Verify(f *config.File, plugin string, m *Module) error {
	t := verifier{file: f}
	if err := t.open(); err != nil {
		return err
	}
	t.add(Digest(m.Code), m.Signatures)
	if err := t.check(plugin, m.Code); err != nil {
		return f.Refuse(err, "host", "require_signature")
	}
	return nil
}

// readDeployments renames broker.Deployments, so that embedding it does not clash with its method Deployments.
type readDeployments = broker.Deployments

// signedDeployments passes the signatures of every deployment that is read to a verifier.
type signedDeployments struct {
	readDeployments
	verifier *verifier
}

// Deployments implements broker.Deployments.
func (s signedDeployments) Deployments(ctx context.Context) ([]broker.Deployment, error) {
	all, err := s.readDeployments.Deployments(ctx)
	for i := range all {
		s.learn(&all[i])
	}
	return all, err
}

// Deployment implements broker.Deployments.
func (s signedDeployments) Deployment(ctx context.Context, plugin string) (broker.Deployment, error) {
	d, err := s.readDeployments.Deployment(ctx, plugin)
	s.learn(&d)
	return d, err
}

func (s signedDeployments) learn(d *broker.Deployment) {
	for i := range d.History {
		s.verifier.add(d.History[i].Digest, d.History[i].Signatures)
	}
}

// ReloadKeys reads trusted_keys again and retries rejected versions. A running version that is no longer trusted gets a warning but keeps running,
// because stopping it would stop its queue.
func (mgr *Manager) ReloadKeys(ctx context.Context) {
	if !mgr.File.Host.RequireSignature {
		return
	}
	failed := mgr.verifier.reload(mgr.File)
	for _, err := range failed {
		mgr.Log.Warn("failed to reload a trusted_keys file; its previous keys stay trusted", slog.String("error", err.Error()))
	}
	if len(failed) == 0 {
		mgr.Log.Info("trusted keys were reloaded")
	}
	mgr.reconsider("")
	mgr.requestRecheck()
	for plugin, digest := range mgr.running() {
		code, err := mgr.cache.get(ctx, mgr.store, digest)
		if err == nil {
			err = mgr.verifier.check(plugin, code)
		}
		if errors.Is(err, broker.ErrUntrusted) {
			mgr.Log.Warn("a running plugin is no longer signed by a trusted key; it keeps running until the next deploy or host shutdown",
				slog.String("plugin", plugin), slog.String("sha256", digest))
		}
	}
}
