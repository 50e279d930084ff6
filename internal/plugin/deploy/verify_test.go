package deploy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/config"
)

// writeKey writes a new public key to path and returns its private key.
func writeKey(t *testing.T, path string) *ecdsa.PrivateKey {
	t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	public, _ := x509.MarshalPKIXPublicKey(key.Public())
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o600); err != nil {
		t.Fatal(err)
	}
	return key
}

func TestAnUnreadableKeyFileIsRetriedWithTheOthers(t *testing.T) {
	dir := t.TempDir()
	writeKey(t, filepath.Join(dir, "first.pub"))
	f, err := config.Parse(filepath.Join(dir, "f.yaml"), []byte("host: {require_signature: on, trusted_keys: [first.pub, second.pub]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	v := verifier{file: f}
	if err := v.open(); err == nil || !strings.Contains(err.Error(), "second.pub") {
		t.Fatalf("with a missing file: got %v", err)
	}
	second := writeKey(t, filepath.Join(dir, "second.pub"))
	if err := v.open(); err != nil {
		t.Fatal(err)
	}
	module := []byte("\x00asm")
	if err := v.check("p", module); !errors.Is(err, broker.ErrUntrusted) {
		t.Errorf("unsigned: got %v", err)
	}
	sum := sha256.Sum256(module)
	signed, _ := ecdsa.SignASN1(rand.Reader, second, sum[:])
	v.add(Digest(module), []broker.ModuleSignature{{Signature: signed}})
	if err := v.check("p", module); err != nil {
		t.Errorf("signed with the second key: %v", err)
	}
}
