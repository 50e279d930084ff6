//go:build oci

package registry

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/plugin/signature"
	"parley/internal/testkit/redistest"
)

// bench has a registry of its own, and a folder in which the command lines of others work.
type bench struct {
	t         *testing.T
	dir, host string
}

// newBench starts the registry of the distribution project.
func newBench(t *testing.T) *bench {
	b := &bench{t: t, dir: t.TempDir()}
	t.Setenv("DOCKER_CONFIG", b.dir)
	port, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	b.host = fmt.Sprint("127.0.0.1:", port)
	b.write("registry.yml", fmt.Appendf(nil, "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: %q}\n", b.host))
	var said bytes.Buffer
	server := exec.Command("registry", "serve", filepath.Join(b.dir, "registry.yml"))
	server.Stdout, server.Stderr = &said, &said
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
	})
	redistest.Eventually(t, "the registry to answer", func() bool {
		r, err := http.Get("http://" + b.host + "/v2/")
		if err != nil {
			return false
		}
		_ = r.Body.Close()
		return r.StatusCode == http.StatusOK
	})
	return b
}

func (b *bench) write(name string, data []byte) {
	b.t.Helper()
	if err := os.WriteFile(filepath.Join(b.dir, name), data, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) read(name string) []byte {
	b.t.Helper()
	data, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		b.t.Fatal(err)
	}
	return data
}

// run runs a command line in the folder. No network is needed, and none asked for: a key of the transparency log that is named is not fetched.
func (b *bench) run(line string) error {
	b.t.Helper()
	words := strings.Fields(strings.ReplaceAll(line, "HOST", b.host))
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir = b.dir
	cmd.Env = append(os.Environ(), "HOME="+b.dir, "COSIGN_PASSWORD=sesame", "SIGSTORE_REKOR_PUBLIC_KEY=cosign.pub")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	return nil
}

func (b *bench) must(line string) {
	b.t.Helper()
	if err := b.run(line); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) fails(line string) {
	b.t.Helper()
	if b.run(line) == nil {
		b.t.Errorf("%s: it succeeded", line)
	}
}

func (b *bench) pull(name string) *Artifact {
	b.t.Helper()
	a, err := Client{}.Pull(b.t.Context(), b.ref(name))
	if err != nil {
		b.t.Fatal(err)
	}
	return a
}

func (b *bench) ref(name string) Reference {
	b.t.Helper()
	r, err := Parse("oci://" + b.host + "/" + name)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// keys makes three pairs: those of cosign, of another cosign, and of ed25519 in plain. cosign gets the last one too, as it wants it.
func (b *bench) keys() {
	b.t.Helper()
	b.must("cosign generate-key-pair")
	b.must("cosign generate-key-pair --output-key-prefix other")
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	one, _ := x509.MarshalPKCS8PrivateKey(private)
	two, _ := x509.MarshalPKIXPublicKey(public)
	b.write("plain.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: one}))
	b.write("plain.pub", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: two}))
	b.must("cosign import-key-pair --key plain.key --output-key-prefix imported")
}

func (b *bench) signer(name string) *signature.Signer {
	b.t.Helper()
	s, err := signature.ParseSigner(name, b.read(name), "sesame")
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

// wantSigned compares signatures with a key, and with another one that has signed nothing.
func (b *bench) wantSigned(what string, module []byte, signatures []broker.ModuleSignature, key string) {
	b.t.Helper()
	m := signature.Module{SHA256: strings.TrimPrefix(signature.DigestOf(module), "sha256:"), Code: module}
	for name, want := range map[string]error{key: nil, "other.pub": broker.ErrUntrusted} {
		keys, err := signature.ParseKeys(name, b.read(name))
		if err != nil {
			b.t.Fatal(err)
		}
		if _, err := signature.Check(m, signatures, keys); !errors.Is(err, want) {
			b.t.Errorf("%s by %s: got %v, want %v", what, name, err, want)
		}
	}
}

// TestORAS: what one pushes the other pulls.
func TestORAS(t *testing.T) {
	b := newBench(t)
	module := []byte("\x00asm\x01\x00\x00\x00")
	ref, err := Client{}.Push(t.Context(), b.ref("shop/orders:1"), module)
	if err != nil {
		t.Fatal(err)
	}
	b.must("oras pull --plain-http --output pulled HOST/shop/orders@" + ref.Digest)
	if got := b.read("pulled/orders.wasm"); !bytes.Equal(got, module) {
		t.Errorf("oras pulled %q, want %q", got, module)
	}
	b.write("m.wasm", module)
	b.write("config.json", []byte("{}"))
	b.must("oras push --plain-http HOST/shop/plain:1 m.wasm:application/wasm")
	b.must("oras push --plain-http --config config.json:application/vnd.wasm.config.v0+json HOST/shop/layout:1 m.wasm:application/wasm")
	for _, name := range []string{"shop/plain:1", "shop/layout:1"} {
		if a := b.pull(name); !bytes.Equal(a.Module, module) {
			t.Errorf("%s: got %q, want %q", name, a.Module, module)
		}
	}
	b.must("oras push --plain-http HOST/shop/text:1 config.json:application/json")
	if _, err := (Client{}).Pull(t.Context(), b.ref("shop/text:1")); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("an artifact without a module: got %v", err)
	}
}

// verify is the command line that checks an artifact.
func verify(ref Reference, key string) string {
	return "cosign verify --insecure-ignore-tlog --allow-http-registry --key " + key + " " + ref.name() + "@" + ref.Digest
}

// TestCosignOnArtifacts: what one signs holds for the other, without a transparency log.
func TestCosignOnArtifacts(t *testing.T) {
	b := newBench(t)
	b.keys()
	for i, pair := range []struct{ ours, theirs, public string }{{"cosign.key", "cosign.key", "cosign.pub"}, {"plain.key", "imported.key", "plain.pub"}} {
		module := fmt.Appendf(nil, "\x00asm %d", i)
		ref, err := Client{}.Push(t.Context(), b.ref(fmt.Sprintf("shop/ours%d:1", i)), module)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (Client{}).Sign(t.Context(), ref, b.signer(pair.ours)); err != nil {
			t.Fatal(err)
		}
		b.must(verify(ref, pair.public))
		b.fails(verify(ref, "other.pub"))

		if ref, err = (Client{}).Push(t.Context(), b.ref(fmt.Sprintf("shop/theirs%d:1", i)), module); err != nil {
			t.Fatal(err)
		}
		sign := "cosign sign --yes --tlog-upload=false --allow-http-registry --key " + pair.theirs + " " + ref.name() + "@" + ref.Digest
		b.must(sign)
		b.wantSigned("what cosign has signed", module, b.pull(fmt.Sprintf("shop/theirs%d:1", i)).Signatures, pair.public)
		// One more goes beside the other, whoever adds it.
		if _, err := (Client{}).Sign(t.Context(), ref, b.signer("other.key")); err != nil {
			t.Fatal(err)
		}
		b.must(verify(ref, "other.pub"))
		if pair.public == "cosign.pub" { // with ed25519 cosign does not accept what it has signed itself
			b.must(verify(ref, pair.public))
		}
		b.must(sign)
		if got := b.pull(fmt.Sprintf("shop/theirs%d:1", i)).Signatures; len(got) < 2 {
			t.Errorf("%d signatures are left of two", len(got))
		}
	}
}

// TestCosignOnFiles does the same with modules that are files. cosign 2.6 ends with a panic when it is to sign one with ed25519.
func TestCosignOnFiles(t *testing.T) {
	b := newBench(t)
	b.keys()
	module := []byte("\x00asm\x01\x00\x00\x00")
	b.write("m.wasm", module)
	for _, pair := range []struct{ ours, theirs, public string }{{"cosign.key", "cosign.key", "cosign.pub"}, {"plain.key", "", "plain.pub"}} {
		made, err := b.signer(pair.ours).Sign(module)
		if err != nil {
			t.Fatal(err)
		}
		b.write("m.wasm.sig", signature.Format([]broker.ModuleSignature{{Signature: made}}))
		verify := "cosign verify-blob --insecure-ignore-tlog --signature m.wasm.sig --key %s m.wasm"
		b.must(fmt.Sprintf(verify, pair.public))
		b.fails(fmt.Sprintf(verify, "other.pub"))

		if pair.theirs == "" {
			continue
		}
		b.must("cosign sign-blob --yes --tlog-upload=false --output-signature m.wasm.sig --key " + pair.theirs + " m.wasm")
		signatures, err := signature.Parse(b.read("m.wasm.sig"))
		if err != nil {
			t.Fatal(err)
		}
		b.wantSigned("the file that cosign has signed", module, signatures, pair.public)
	}
}
