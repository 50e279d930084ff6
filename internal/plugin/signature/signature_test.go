package signature

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha512"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/secure-systems-lab/go-securesystemslib/encrypted"

	"parley/broker"
)

// newKey makes a private key.
func newKey(t *testing.T, kind string) crypto.Signer {
	t.Helper()
	var key crypto.Signer
	var err error
	switch kind {
	case "ed25519":
		_, key, err = ed25519.GenerateKey(rand.Reader)
	case "P-256":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "P-384":
		key, err = ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	case "RSA":
		key, err = rsa.GenerateKey(rand.Reader, 1024)
	}
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// privatePEM and publicPEM are the forms of files.
func privatePEM(t *testing.T, key crypto.Signer) []byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

func publicPEM(t *testing.T, key crypto.Signer) []byte {
	t.Helper()
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
}

// pair is a signer, and the same key as those have it who trust it.
func pair(t *testing.T, name, kind string) (*Signer, Key) {
	t.Helper()
	key := newKey(t, kind)
	s, err := ParseSigner(name+".key", privatePEM(t, key), "")
	if err != nil {
		t.Fatal(err)
	}
	keys, err := ParseKeys(name+".pub", publicPEM(t, key))
	if err != nil {
		t.Fatal(err)
	}
	return s, keys[0]
}

func (s *Signer) must(t *testing.T, message []byte) []byte {
	t.Helper()
	made, err := s.Sign(message)
	if err != nil {
		t.Fatal(err)
	}
	return made
}

// manifest is one that names these modules.
func manifest(modules ...[]byte) []byte {
	var layers []string
	for _, m := range modules {
		layers = append(layers, fmt.Sprintf(`{"mediaType":"application/wasm","digest":%q,"size":%d}`, DigestOf(m), len(m)))
	}
	return []byte(`{"schemaVersion":2,"layers":[` + strings.Join(layers, ",") + `]}`)
}

func TestWhoseSignatureHolds(t *testing.T) {
	code, other := []byte("a module"), []byte("another module")
	m := Module{strings.TrimPrefix(DigestOf(code), "sha256:"), code}
	for _, kind := range []string{"ed25519", "P-256"} {
		anna, annaKey := pair(t, "anna", kind)
		ben, benKey := pair(t, "ben", "P-256")
		artifact := func(by *Signer, signed, has []byte) broker.ModuleSignature {
			p := Payload("localhost:5000/shop/orders", DigestOf(signed))
			return broker.ModuleSignature{Signature: by.must(t, p), Payload: p, Manifest: has}
		}
		attestation := []byte(strings.Replace(string(Payload("x/y", DigestOf(manifest(code)))), payloadType, "something else", 1))
		for _, tc := range []struct {
			name   string
			signed []broker.ModuleSignature
			holds  bool
		}{
			{"none", nil, false},
			{"the module", []broker.ModuleSignature{{Signature: anna.must(t, code)}}, true},
			{"another module", []broker.ModuleSignature{{Signature: anna.must(t, other)}}, false},
			{"by another key", []broker.ModuleSignature{{Signature: ben.must(t, code)}}, false},
			{"the second one", []broker.ModuleSignature{{Signature: ben.must(t, code)}, {Signature: anna.must(t, code)}}, true},
			{"no signature", []broker.ModuleSignature{{Signature: []byte("x")}}, false},
			{"an artifact", []broker.ModuleSignature{artifact(anna, manifest(code), manifest(code))}, true},
			{"an artifact by another key", []broker.ModuleSignature{artifact(ben, manifest(code), manifest(code))}, false},
			{"an artifact with another module", []broker.ModuleSignature{artifact(anna, manifest(other), manifest(other))}, false},
			{"a manifest that was not signed", []broker.ModuleSignature{artifact(anna, manifest(other), manifest(code))}, false},
			{"an artifact with two modules", []broker.ModuleSignature{artifact(anna, manifest(code, other), manifest(code, other))}, false},
			{"another statement about the artifact", []broker.ModuleSignature{{Signature: anna.must(t, attestation), Payload: attestation, Manifest: manifest(code)}}, false},
		} {
			by, err := Check(m, tc.signed, []Key{annaKey})
			if (err == nil) != tc.holds || err != nil && !errors.Is(err, broker.ErrUntrusted) {
				t.Errorf("%s, %s: got %v, want holds %v", kind, tc.name, err, tc.holds)
			}
			if err == nil && by.Name() != "anna.pub" {
				t.Errorf("%s, %s: it holds by %s", kind, tc.name, by.Name())
			}
			read, err := Parse(Format(tc.signed))
			if _, again := Check(m, read, []Key{annaKey}); err != nil || (again == nil) != tc.holds {
				t.Errorf("%s, %s, written and read: got %v and %v, want holds %v", kind, tc.name, err, again, tc.holds)
			}
		}
		if _, err := Check(m, []broker.ModuleSignature{{Signature: ben.must(t, code)}}, []Key{annaKey, benKey}); err != nil {
			t.Errorf("the second of two keys: %v", err)
		}
		if _, err := Check(Module{SHA256: m.SHA256}, []broker.ModuleSignature{{Signature: anna.must(t, nil)}}, []Key{annaKey}); err == nil {
			t.Error("a signature of nothing holds for a module that is not there")
		}
	}
}

// TestPrehashed: cosign sign uses ed25519 in this way, cosign sign-blob in the other.
func TestPrehashed(t *testing.T) {
	key := newKey(t, "ed25519")
	keys, err := ParseKeys("a.pub", publicPEM(t, key))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha512.Sum512([]byte("message"))
	made, err := key.Sign(rand.Reader, sum[:], crypto.SHA512)
	if err != nil {
		t.Fatal(err)
	}
	if !keys[0].Verifies([]byte("message"), made) || keys[0].Verifies([]byte("massage"), made) {
		t.Errorf("signature %s: it has to hold for this message alone", hex.EncodeToString(made))
	}
}

func TestKeys(t *testing.T) {
	small := newKey(t, "P-256").(*ecdsa.PrivateKey)
	sec1, err := x509.MarshalECPrivateKey(small)
	if err != nil {
		t.Fatal(err)
	}
	der, _ := x509.MarshalPKCS8PrivateKey(small)
	locked, err := encrypted.Encrypt(der, []byte("sesame"))
	if err != nil {
		t.Fatal(err)
	}
	block := func(kind string, bytes []byte) []byte {
		return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes})
	}
	for _, tc := range []struct {
		name     string
		text     []byte
		password string
		want     string // in the error; "": it is a key
	}{
		{"PKCS #8", privatePEM(t, small), "", ""},
		{"with CR line ends", []byte(strings.ReplaceAll(string(privatePEM(t, small)), "\n", "\r")), "", ""},
		{"SEC 1 as openssl writes it", append(block("EC PARAMETERS", []byte{6, 8}), block("EC PRIVATE KEY", sec1)...), "", ""},
		{"encrypted by cosign", block("ENCRYPTED SIGSTORE PRIVATE KEY", locked), "sesame", ""},
		{"encrypted by an older cosign", block("ENCRYPTED COSIGN PRIVATE KEY", locked), "sesame", ""},
		{"another password", block("ENCRYPTED SIGSTORE PRIVATE KEY", locked), "sesam", "PARLEY_KEY_PASSWORD"},
		{"encrypted by openssl", block("ENCRYPTED PRIVATE KEY", locked), "sesame", "openssl pkey -in k -out FILE"},
		{"no PEM", []byte("hello"), "", "k has no private key in PEM"},
		{"half a key", block("PRIVATE KEY", der[:20]), "", "cannot be read"},
		{"a public key", publicPEM(t, small), "", "k has a public key, but a private key is required"},
		{"another curve", privatePEM(t, newKey(t, "P-384")), "", "ECDSA on P-384"},
		{"RSA", privatePEM(t, newKey(t, "RSA")), "", "rsa.PublicKey"},
	} {
		_, err := ParseSigner("k", tc.text, tc.password)
		if (err == nil) != (tc.want == "") || err != nil && (!errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("private, %s: got %v, want %q", tc.name, err, tc.want)
		}
	}
	both := append(publicPEM(t, small), publicPEM(t, newKey(t, "ed25519"))...)
	if keys, err := ParseKeys("k", both); err != nil || len(keys) != 2 {
		t.Errorf("two public keys: got %d and %v", len(keys), err)
	}
	for _, tc := range []struct {
		name string
		text []byte
		want string
	}{
		{"no PEM", []byte("hello"), "k has no public key in PEM"},
		{"a private key", privatePEM(t, small), "k contains a private key, but a public key is required"},
		{"half a key", block("PUBLIC KEY", []byte{1}), "k has no valid public key in its PEM block"},
		{"RSA", publicPEM(t, newKey(t, "RSA")), "unsupported key type"},
	} {
		if _, err := ParseKeys("k", tc.text); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("public, %s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestFilesOfSignatures(t *testing.T) {
	if all, err := Parse([]byte("YQ==\n\nYg==")); err != nil || len(all) != 2 || string(all[1].Signature) != "b" {
		t.Errorf("two lines: %v, %v", all, err)
	}
	for _, text := range []string{"YQ==\n\x85\x01", "YQ==\n{}", "YQ==\n{"} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestModuleIn(t *testing.T) {
	for text, want := range map[string]string{
		"x":               "not valid JSON",
		`{"layers":[]}`:   "it has no module",
		`{"layers":null}`: "it has no module",
		`{"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+gzip"}]}`:    "1 others (application/vnd.oci.image.layer.v1.tar+gzip)",
		`{"manifests":[{"digest":"sha256:00"}]}`:                                      "an index",
		`{"layers":[{"mediaType":"application/wasm","digest":"sha256:00","size":1}]}`: "expected a sha256",
		string(manifest([]byte("a"), []byte("b"))):                                    "2 modules",
	} {
		if _, err := ModuleIn([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
