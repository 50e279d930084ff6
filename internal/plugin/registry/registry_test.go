package registry

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/plugin/signature"
)

// server is a registry in this process, which can be made to lie.
type server struct {
	t    *testing.T
	host string
	lie  func(w http.ResponseWriter, r *http.Request, honest http.Handler) // nil: it is honest
}

func serve(t *testing.T) *server {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	s := &server{t: t}
	honest := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.lie != nil {
			s.lie(w, r, honest)
			return
		}
		honest.ServeHTTP(w, r)
	}))
	t.Cleanup(h.Close)
	s.host = strings.TrimPrefix(h.URL, "http://")
	return s
}

// ref is one at the server.
func (s *server) ref(name string) Reference {
	s.t.Helper()
	r, err := Parse("oci://" + s.host + "/" + name)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

func (s *server) push(name string, module []byte) Reference {
	s.t.Helper()
	r, err := Client{}.Push(s.t.Context(), s.ref(name), module)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// signer makes a key.
func signer(t *testing.T) (*signature.Signer, signature.Key) {
	t.Helper()
	_, private, _ := ed25519.GenerateKey(rand.Reader)
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	s, err := signature.ParseSigner("anna.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), "")
	if err != nil {
		t.Fatal(err)
	}
	return s, s.Key()
}

func TestReferences(t *testing.T) {
	digest := "sha256:" + strings.Repeat("0f", 32)
	for text, want := range map[string]string{
		"oci://ghcr.io/shop/orders:1.0":           "",
		"oci://localhost:5000/orders@" + digest:   "",
		"oci://ghcr.io/shop/orders:1.0@" + digest: "",
		"ghcr.io/shop/orders:1.0":                 "is not a registry reference",
		"oci://ghcr.io/shop/orders":               "add a tag, such as oci://ghcr.io/shop/orders:1.0",
		"oci://ghcr.io":                           "missing registry or repository",
		"oci://ghcr.io/Shop/orders:1":             "lower case",
		"oci://ghcr.io/shop/orders@sha256:00":     "is not a digest",
		"oci://ghcr.io/shop/orders@md5:00":        "is not a digest",
		"oci://ghcr.io/shop/orders:1.0@":          "is not a digest",
		"oci://ghcr.io/shop/orders:a b":           "invalid tag",
		"oci://gh cr.io/shop/orders:1":            "invalid registry",
	} {
		r, err := Parse(text)
		if want == "" && (err != nil || r.String() != text) {
			t.Errorf("%s: got %s and %v", text, r, err)
		}
		if want != "" && (!errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	for host, want := range map[string]bool{"localhost": true, "localhost:5000": true, "127.0.0.1:5000": true, "[::1]:5000": true, "ghcr.io": false, "10.0.0.1:5000": false} {
		if got := (Reference{Host: host}).local(); got != want {
			t.Errorf("%s is this machine: got %v, want %v", host, got, want)
		}
	}
}

func TestPushAndPull(t *testing.T) {
	s := serve(t)
	first, second := []byte("\x00asm first"), []byte("\x00asm second")
	pinned := s.push("shop/orders:1", first)
	if again := s.push("shop/orders:2", first); again.Digest != pinned.Digest {
		t.Errorf("the same module has two digests: %s and %s", pinned.Digest, again.Digest)
	}
	if s.push("shop/orders:1", second).Digest == pinned.Digest {
		t.Error("two modules have one digest")
	}
	for _, tc := range []struct {
		ref  Reference
		want []byte
	}{{s.ref("shop/orders:1"), second}, {s.ref("shop/orders:2"), first}, {pinned, first}, {s.ref("shop/orders@" + pinned.Digest), first}} {
		a, err := Client{}.Pull(t.Context(), tc.ref)
		if err != nil || !bytes.Equal(a.Module, tc.want) || a.Digest == "" || a.Tag != tc.ref.Tag || len(a.Signatures) != 0 {
			t.Errorf("%s: got %+v and %v, want %q", tc.ref, a, err, tc.want)
		}
	}
	if _, err := (Client{}).Push(t.Context(), pinned, first); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a push under a digest: got %v", err)
	}
}

// TestWhatARegistryMaySend: it is not trusted.
func TestWhatARegistryMaySend(t *testing.T) {
	s := serve(t)
	module := bytes.Repeat([]byte("\x00asm"), 1000)
	ref := s.push("shop/orders:1", module)
	blob := func(answer func(w http.ResponseWriter)) func(http.ResponseWriter, *http.Request, http.Handler) {
		return func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/blobs/"+signature.DigestOf(module)) {
				answer(w)
				return
			}
			honest.ServeHTTP(w, r)
		}
	}
	manifest := func(text string) func(http.ResponseWriter, *http.Request, http.Handler) {
		return func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if strings.Contains(r.URL.Path, "/manifests/") && !strings.HasSuffix(r.URL.Path, ".sig") {
				w.Header().Set("Content-Type", ocispec.MediaTypeImageManifest)
				w.Header().Set("Content-Length", fmt.Sprint(len(text)))
				w.Header().Set("Docker-Content-Digest", signature.DigestOf([]byte(text)))
				_, _ = io.WriteString(w, text)
				return
			}
			honest.ServeHTTP(w, r)
		}
	}
	large := fmt.Sprintf(`{"layers":[{"mediaType":"application/wasm","digest":%q,"size":%d}]}`, ref.Digest, config.MaxModuleBytes+1)
	tag := s.ref("shop/orders:1")
	for _, tc := range []struct {
		name string
		ref  Reference
		lie  func(http.ResponseWriter, *http.Request, http.Handler)
		want string
		is   error
	}{
		{"a shorter blob", tag, blob(func(w http.ResponseWriter) { _, _ = w.Write(module[:100]) }), "sent something else than the blob " + signature.DigestOf(module), broker.ErrInvalid},
		{"other bytes", tag, blob(func(w http.ResponseWriter) { _, _ = w.Write(bytes.Repeat([]byte("\x00asn"), 1000)) }), "sent something else than the blob", broker.ErrInvalid},
		{"no blob", tag, blob(func(w http.ResponseWriter) { w.WriteHeader(http.StatusNotFound) }), "does not have the blob", broker.ErrUnknownModule},
		{"another manifest", ref, manifest(`{"layers":[]}`), "something else than the manifest", broker.ErrInvalid},
		{"a large manifest", tag, manifest(`{"x":"` + strings.Repeat("x", signature.MaxManifestBytes) + `"}`), "more than the 16384 that are read", broker.ErrInvalid},
		{"a large module", tag, manifest(large), "more than the limit of", broker.ErrInvalid},
		{"no module", tag, manifest(`{"layers":[]}`), "it has no module", broker.ErrInvalid},
		{"nothing", s.ref("shop/orders:3"), nil, "does not have the manifest of 3", broker.ErrUnknownModule},
	} {
		s.lie = tc.lie
		a, err := Client{}.Pull(t.Context(), tc.ref)
		if a != nil || !errors.Is(err, tc.is) || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), "oci://"+s.host+"/shop/orders") {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestSignatures(t *testing.T) {
	s := serve(t)
	module := []byte("\x00asm")
	ref := s.push("shop/orders:1", module)
	anna, annaKey := signer(t)
	ben, benKey := signer(t)
	sign := func(by *signature.Signer) {
		t.Helper()
		if _, err := (Client{}).Sign(t.Context(), s.ref("shop/orders:1"), by); err != nil {
			t.Fatal(err)
		}
	}
	signed := func() []broker.ModuleSignature {
		t.Helper()
		a, err := Client{}.Pull(t.Context(), ref)
		if err != nil {
			t.Fatal(err)
		}
		return a.Signatures
	}
	m := signature.Module{SHA256: strings.TrimPrefix(signature.DigestOf(module), "sha256:"), Code: module}
	sign(anna)
	if _, err := signature.Check(m, signed(), []signature.Key{annaKey}); err != nil {
		t.Errorf("what Anna has signed: %v", err)
	}
	if _, err := signature.Check(m, signed(), []signature.Key{benKey}); !errors.Is(err, broker.ErrUntrusted) {
		t.Errorf("what Ben has not signed: %v", err)
	}
	sign(ben)
	sign(anna)
	if got := signed(); len(got) != 2 {
		t.Errorf("two people, one of them twice: got %d signatures, want 2", len(got))
	}
	for _, key := range []signature.Key{annaKey, benKey} {
		if _, err := signature.Check(m, signed(), []signature.Key{key}); err != nil {
			t.Errorf("what both have signed: %v", err)
		}
	}
	// Others keep other things under that tag.
	repo, err := Client{}.open(ref)
	if err != nil {
		t.Fatal(err)
	}
	note := content.NewDescriptorFromBytes("text/plain", module)
	if _, err := repo.tag(t.Context(), ref.signatures(), ocispec.MediaTypeImageConfig, []byte("{}"), []ocispec.Descriptor{note}); err != nil {
		t.Fatal(err)
	}
	if got := signed(); len(got) != 0 {
		t.Errorf("a note was taken for a signature: %v", got)
	}
}

func TestCredentials(t *testing.T) {
	s := serve(t)
	s.lie = func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
		if user, password, _ := r.BasicAuth(); user != "anna" || password != "sesame" {
			w.Header().Set("WWW-Authenticate", `Basic realm="shop"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		honest.ServeHTTP(w, r)
	}
	login := func(auth string) {
		text := fmt.Sprintf(`{"auths":{%q:{"auth":%q}}}`, s.host, auth)
		if err := os.WriteFile(filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err := Client{}.Push(t.Context(), s.ref("orders:1"), []byte("\x00asm"))
	if err == nil || !strings.Contains(err.Error(), "docker login "+s.host) {
		t.Errorf("without credentials: got %v", err)
	}
	login("YW5uYTpvcGVu") // anna:open
	if _, err = (Client{}).Push(t.Context(), s.ref("orders:1"), []byte("\x00asm")); err == nil || !strings.Contains(err.Error(), "rejects the credentials") {
		t.Errorf("with another password: got %v", err)
	}
	login("YW5uYTpzZXNhbWU=") // anna:sesame
	s.push("orders:1", []byte("\x00asm"))
}

func TestAnEndedContext(t *testing.T) {
	s := serve(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (Client{}).Pull(ctx, s.ref("orders:1")); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
