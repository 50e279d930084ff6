package cli

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/host/config"
	"parley/host/signature"
)

// trust decides whether this host may run a module, where its file requires a
// signature. It knows the signatures of files, of registries and of all versions
// that are deployed, and checks each module itself, wherever it came from.
type trust struct {
	news func(digest string) // hears of a module with new signatures; nil: nobody

	mu    sync.Mutex                                   // guards what follows
	keys  [][]signature.Key                            // by the place of their file in trusted_keys; nil: nobody has to sign
	known map[string]map[string]broker.ModuleSignature // by the sha256 of the module, and by the signature itself
}

// open reads the keys that the file trusts. Once is enough.
func (t *trust) open(f *config.File) error {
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

// renew reads the keys anew, where a signature is required. A file that cannot be
// read keeps those that it had; the errors name such files.
func (t *trust) renew(f *config.File) (failed []error) {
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

// learn takes signatures of the module with that sha256, whoever made them.
func (t *trust) learn(digest string, signatures []broker.ModuleSignature) {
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
	if more && t.news != nil {
		t.news(digest)
	}
}

// check refuses a module that no trusted key has signed, where one has to (DP-8).
func (t *trust) check(plugin string, module []byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keys == nil {
		return nil
	}
	digest := sha256Of(module)
	_, err := signature.Check(signature.Module{SHA256: digest, Code: module}, slices.Collect(maps.Values(t.known[digest])), slices.Concat(t.keys...))
	if err != nil {
		return broker.ErrUntrusted.With("plugin %s: %s; sign it with parley plugin sign (build a folder first with parley plugin build)", plugin, textOf(err))
	}
	return nil
}

// trusted refuses a module that a file does not let run as the plugin of that name.
func trusted(f *config.File, plugin string, m *sourced) error {
	var t trust
	if err := t.open(f); err != nil {
		return err
	}
	t.learn(sha256Of(m.code), m.signatures)
	if err := t.check(plugin, m.code); err != nil {
		return f.Refuse(err, "host", "require_signature")
	}
	return nil
}

// readDeployments has another name than its method, so that it can be embedded.
type readDeployments = broker.Deployments

// signedDeployments has trust learn the signatures of every version that the host
// reads of.
type signedDeployments struct {
	readDeployments
	trust *trust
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
		s.trust.learn(d.History[i].Digest, d.History[i].Signatures)
	}
}

// reconsider has each plugin forget that it has refused a version, and so try it
// again. "" stands for any version.
func (vs *versions) reconsider(digest string) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for _, v := range vs.plugins {
		if digest == "" || v.refused == digest {
			v.refused, v.refusal, v.untried = "", "", 0
		}
	}
	vs.tell()
}

// addSignatures gives a version that is kept the signatures with which it comes
// again, and waits until hosts that refused it have looked at them.
func addSignatures(ctx context.Context, c *connection, plugin string, v *broker.DeployedVersion) error {
	d, err := c.plugs.Deployment(ctx, plugin)
	if _, more := d.Sign(v.Digest, v.Signatures); err != nil || !more {
		return err
	}
	_, err = changeDeployment(ctx, c, d, func(d broker.Deployment) (broker.Deployment, error) {
		d, _ = d.Sign(v.Digest, v.Signatures)
		return d, nil
	})
	if err != nil {
		return err
	}
	late := time.NewTimer(3 * publishEvery) // by then each host has said what it does now
	defer late.Stop()
	for {
		served, err := pluginsOnHosts(ctx, c)
		if err != nil || !slices.ContainsFunc(served[d.Plugin], func(m hostMonitor) bool { return m.Refused == v.Digest }) {
			return err
		}
		select {
		case <-time.After(hostsLook):
		case <-late.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
