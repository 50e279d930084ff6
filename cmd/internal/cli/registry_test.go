package cli

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// newRegistry starts a registry in this process, and returns the beginning of what is there, and what ends it.
func newRegistry(t *testing.T) (at string, end func()) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)
	return "oci://" + strings.TrimPrefix(s.URL, "http://") + "/", s.Close
}

// keyPair writes NAME.key and NAME.pub into a folder.
func keyPair(t *testing.T, dir, name string) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	one, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	other, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	for file, b := range map[string]pem.Block{name + ".key": {Type: "PRIVATE KEY", Bytes: one}, name + ".pub": {Type: "PUBLIC KEY", Bytes: other}} {
		if err := os.WriteFile(filepath.Join(dir, file), pem.EncodeToMemory(&b), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// signed is a host that runs only what Anna has signed.
type signed struct {
	*deployment
	text string // of its file, with the source left out
}

// signing has the host of a deployment end, and want Anna's signature from its next start on.
func signing(t *testing.T) *signed {
	s := &signed{deployment: deployments(t)}
	keyPair(t, s.dir, "anna")
	keyPair(t, s.dir, "ben")
	s.text = "host: {cache: " + s.dir + "/cache, require_signature: on, trusted_keys: [anna.pub]}\nqueues: [{name: q}]\nplugins: [{name: shop, source: '%s', queue: q, limits: {memory: 1MiB}}]\n"
	s.host.end()
	s.source("source.wasm")
	return s
}

// source names another module in the file of the host.
func (s *signed) source(name string) {
	s.t.Helper()
	if err := os.WriteFile(s.yaml, fmt.Appendf(nil, s.text, name), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *signed) sign(module, by string) {
	s.t.Helper()
	s.must("plugin", "sign", module, "--key", filepath.Join(s.dir, by+".key"))
}

// TestOnlySignedPluginsRun: from a file, from plugin deploy, and from Redis after the host has lost its own copy.
// Covers DP-8.
func TestOnlySignedPluginsRun(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	s := signing(t)
	source, second := handlerModule(1, "parley_handle"), variant(handlerModule(9, "parley_handle"), "2")
	file := filepath.Join(s.dir, "source.wasm")
	s.refused(2, []string{"serve", "-f", s.yaml}, "f.yaml:1: plugin shop: module "+sha256Of(source)[:12]+" is not signed", "ModuleNotTrusted")
	s.sign(file, "ben")
	s.refused(2, []string{"serve", "-f", s.yaml}, "no valid signature from a trusted key (anna.pub)")
	s.sign(file, "anna")
	s.start()
	s.wantRuns(source)

	two := s.module("two", second)
	deploy := []string{"plugin", "deploy", "shop", "--file", two}
	s.refused(1, deploy, "cannot run there", "is not signed")
	s.sign(two, "ben")
	s.refused(1, deploy, "cannot run there", "no valid signature from a trusted key")
	s.wantRuns(source)
	s.sign(two, "anna")
	s.must(deploy...)
	s.wantRuns(second)
	s.host.end()
	if err := os.RemoveAll(filepath.Join(s.dir, "cache")); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.wantRuns(second)
	s.must("plugin", "rollback", "shop")
	s.wantRuns(source)

	canary := s.module("three", variant(source, "3"))
	try := []string{"plugin", "deploy", "shop", "--file", canary, "--canary", "50%"}
	s.refusedTrial(try)
	s.sign(canary, "anna")
	s.must(try...)
}

// refusedTrial wants hosts to refuse a canary that is not signed. What is on trial is printed too.
func (s *signed) refusedTrial(try []string) {
	s.t.Helper()
	if r := s.run(try...); r.code != 1 || !strings.Contains(r.err, "is not signed") {
		s.t.Errorf("exit %d: %s", r.code, r.err)
	}
}

// TestPluginsInARegistry: they are deployed from there by their digest, with their signatures, and are the source of a host.
func TestPluginsInARegistry(t *testing.T) {
	tier.NoRace(t)
	s := signing(t)
	s.sign(filepath.Join(s.dir, "source.wasm"), "anna")
	s.start()
	second, third := variant(handlerModule(1, "parley_handle"), "2"), variant(handlerModule(1, "parley_handle"), "3")
	at, end := newRegistry(t)
	tag := at + "shop/orders:1"
	s.refused(2, []string{"plugin", "push", s.module("text", []byte("hello")), tag}, "text.wasm", "not a WebAssembly module")
	pinned := s.must("plugin", "push", s.module("two", second), tag).object(t)["module"].(string)
	if !strings.HasPrefix(pinned, tag+"@sha256:") {
		t.Fatalf("it was pushed as %s", pinned)
	}
	deploy := []string{"plugin", "deploy", "shop", "--from", tag}
	s.refused(1, deploy, "is not signed")
	s.sign(tag, "anna")
	if got := s.must(deploy...).object(t); got["module"] != pinned {
		t.Errorf("it was deployed as %v, want %s", got, pinned)
	}
	s.wantRuns(second)
	if v := s.must("plugin", "history", "shop").lines(t)[0]; v["module"] != pinned {
		t.Errorf("the history has %v, want %s", v["module"], pinned)
	}

	out := filepath.Join(s.dir, "pulled.wasm")
	if got := s.must("plugin", "pull", tag, "--out", out).object(t); got["reference"] != pinned || got["sha256"] != sha256Of(second) || got["signatures"] != 1.0 {
		t.Errorf("pulled: %v", got)
	}
	for _, module := range []string{out, tag, pinned} {
		s.must("plugin", "verify", module, "--key", filepath.Join(s.dir, "anna.pub"))
		s.refused(2, []string{"plugin", "verify", module, "--key", filepath.Join(s.dir, "ben.pub")}, "no valid signature from a trusted key")
	}

	s.must("plugin", "push", s.module("three", third), tag)
	s.source(tag)
	s.host.end()
	s.refused(2, []string{"serve", "-f", s.yaml}, "is not signed")
	s.sign(tag, "anna")
	s.start()
	s.wantRuns(third)
	s.source(pinned)
	s.restart()
	s.wantRuns(third) // the pinned source is in the history, so it is not new
	s.must("plugin", "rollback", "shop")
	s.wantRuns(second)
	s.must("plugin", "pull", tag, "--out", out)
	s.must("plugin", "pull", strings.Replace(tag, ":1", ":1@"+strings.SplitN(pinned, "@", 2)[1], 1), "--out", out)
	s.refused(4, []string{"plugin", "pull", strings.TrimSuffix(tag, "1") + "2", "--out", out}, "orders:2", "the registry does not have")

	end() // a host does without it, if it has started with that source before
	s.restart()
	s.wantRuns(second)
	s.host.end()
	s.source(strings.TrimSuffix(tag, "1") + "2")
	s.refused(1, []string{"serve", "-f", s.yaml}, "orders:2", "connection refused")
}

// TestDevWantsSignatures where the file does, and sees that a module was signed.
func TestDevWantsSignatures(t *testing.T) {
	t.Parallel()
	a := &author{cli: cli{t, "", redistest.Namespace(t)}}
	dir := t.TempDir()
	keyPair(t, dir, "anna")
	a.module = filepath.Join(dir, "p.wasm")
	a.save(handlerModule(1, "parley_handle"))
	file := filepath.Join(dir, "shop.yaml")
	if err := os.WriteFile(file, []byte("host: {require_signature: on, trusted_keys: [anna.pub]}\nqueues: [{name: q}]\nplugins: [{name: p, source: p.wasm, queue: q}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.dev = a.start("dev", "-f", file)
	a.dev.await(`"ready"`)
	a.redis = a.told("ready")[0]["redis"].(string)
	if first := a.builds(1); first["outcome"] != "failed" || !strings.Contains(first["text"].(string), "is not signed") {
		t.Errorf("without a signature it tells %v", first)
	}
	a.must("plugin", "sign", a.module, "--key", filepath.Join(dir, "anna.key"))
	if second := a.builds(2); second["outcome"] != "" {
		t.Errorf("once it was signed it tells %v", second)
	}
}
