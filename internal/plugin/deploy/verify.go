package deploy

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"sync"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/signature"
)

// verifier enforces require_signature. It collects signatures from files, registries and deployments, and checks every module itself.
type verifier struct {
	file *config.File // as at the start, since a reload does not change its host section

	mu      sync.Mutex                          // guards what follows
	keys    [][]signature.Key                   // for each file of trusted_keys; nil until open has read them
	known   map[string][]broker.ModuleSignature // by module digest
	reloads int
}

// open reads the trusted keys, unless it already has. Only a caller that wants the error before the first check needs to call it.
func (t *verifier) open() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.file.Host.RequireSignature || t.keys != nil {
		return nil
	}
	keys := make([][]signature.Key, len(t.file.Host.TrustedKeys))
	if failed := t.read(keys); len(failed) > 0 {
		return failed[0]
	}
	t.keys = keys
	return nil
}

// read fills keys. A file that cannot be read keeps its previous ones, and gets an error.
func (t *verifier) read(keys [][]signature.Key) (failed []error) {
	for i := range keys {
		if read, err := trustedKeys(t.file, i); err != nil {
			failed = append(failed, t.file.Refuse(err, "host", "trusted_keys", i))
		} else {
			keys[i] = read
		}
	}
	return failed
}

// trustedKeys reads file i of trusted_keys.
func trustedKeys(f *config.File, i int) ([]signature.Key, error) {
	file := f.Host.TrustedKeys[i]
	text, err := config.ReadText(f.Path(file), signature.MaxKeyBytes)
	if err != nil {
		return nil, broker.ErrInvalid.With("the key %s cannot be read: %v", file, err)
	}
	return signature.ParseKeys(file, text)
}

// add records unverified signatures of a module.
func (t *verifier) add(digest string, signatures []broker.ModuleSignature) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil {
		t.known = map[string][]broker.ModuleSignature{}
	}
	for _, s := range signatures {
		if !slices.ContainsFunc(t.known[digest], func(other broker.ModuleSignature) bool { return reflect.DeepEqual(other, s) }) {
			t.known[digest] = append(t.known[digest], s)
		}
	}
}

func (t *verifier) learn(d *model.Deployment) {
	for i := range d.History {
		t.add(d.History[i].Digest, d.History[i].Signatures)
	}
}

// trust returns a number that changes whenever check might come to another result for a module.
func (t *verifier) trust(digest string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reloads + len(t.known[digest])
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
	_, err := signature.Check(signature.Module{SHA256: digest, Code: module}, t.known[digest], slices.Concat(t.keys...))
	if err != nil {
		return broker.ErrUntrusted.With("plugin %s: %s; sign it with parley plugin sign (build a folder first with parley plugin build)", plugin, errorText(err))
	}
	return nil
}

// Verify returns an error if f requires a signature and m has none from a trusted key.
func Verify(f *config.File, plugin string, m *Module) error {
	err := VerifySignatures(f, plugin, m)
	if errors.Is(err, broker.ErrUntrusted) {
		return f.Refuse(err, "host", "require_signature")
	}
	return err
}

// VerifySignatures is Verify with broker.ErrUntrusted in place of an error about the file.
func VerifySignatures(f *config.File, plugin string, m *Module) error {
	t := verifier{file: f}
	t.add(Digest(m.Code), m.Signatures)
	return t.check(plugin, m.Code)
}

// ReloadKeys reads trusted_keys again and retries rejected versions. A running version that is no longer trusted gets a warning but keeps running,
// because stopping it would stop its queue.
func (mgr *Manager) ReloadKeys(ctx context.Context) {
	if !mgr.File.Host.RequireSignature {
		return
	}
	mgr.verifier.mu.Lock()
	failed := mgr.verifier.read(mgr.verifier.keys)
	mgr.verifier.reloads++
	mgr.verifier.mu.Unlock()
	for _, err := range failed {
		mgr.Log.Warn("failed to reload a trusted_keys file; its previous keys stay trusted", slog.String("error", err.Error()))
	}
	if len(failed) == 0 {
		mgr.Log.Info("trusted keys were reloaded")
	}
	mgr.changes.add("")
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
