package signature

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/secure-systems-lab/go-securesystemslib/encrypted"

	"parley/broker"
	"parley/internal/text/pemfile"
)

// MaxKeyBytes is the size limit of a key file.
const MaxKeyBytes = 64 << 10

// remedy tells users without a usable key how to generate a key pair.
const remedy = "generate one with openssl genpkey -algorithm ed25519 -out parley.key, and its public key with openssl pkey -in parley.key -pubout -out parley.pub"

// Key is a public key.
type Key struct {
	name   string
	public crypto.PublicKey
}

// Name returns the name of the key's file.
func (k Key) Name() string { return k.name }

// ParseKeys returns the public keys in PEM text, which must hold at least one. name is the file's name for errors, which are ErrInvalid.
func ParseKeys(name string, text []byte) ([]Key, error) {
	var keys []Key
	for block, rest := pem.Decode(pemfile.Clean(text)); block != nil; block, rest = pem.Decode(rest) {
		if strings.Contains(block.Type, "PRIVATE KEY") {
			return nil, broker.ErrInvalid.With("%s contains a private key, but a public key is required: extract it with openssl pkey -in %s -pubout", name, name)
		}
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			return nil, broker.ErrInvalid.With("%s has no valid public key in its PEM block %q: %v", name, block.Type, err)
		}
		if err := usable(name, public); err != nil {
			return nil, err
		}
		keys = append(keys, Key{name, public})
	}
	if len(keys) == 0 {
		return nil, broker.ErrInvalid.With("%s has no public key in PEM (-----BEGIN PUBLIC KEY-----); %s", name, remedy)
	}
	return keys, nil
}

// usable rejects unsupported key types.
func usable(name string, public any) error {
	kind := fmt.Sprintf("%T", public)
	switch k := public.(type) {
	case ed25519.PublicKey:
		return nil
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() {
			return nil
		}
		kind = "ECDSA on " + k.Params().Name
	}
	return broker.ErrInvalid.With("%s has an unsupported key type (%s): use ed25519 or ECDSA on P-256; %s", name, strings.TrimPrefix(kind, "*"), remedy)
}

// Verifies reports whether signature is a valid signature of message by this key. It accepts both of cosign's ed25519 variants.
func (k Key) Verifies(message, signature []byte) bool {
	switch public := k.public.(type) {
	case ed25519.PublicKey:
		sum := sha512.Sum512(message)
		return ed25519.Verify(public, message, signature) || ed25519.VerifyWithOptions(public, sum[:], signature, &ed25519.Options{Hash: crypto.SHA512}) == nil
	case *ecdsa.PublicKey:
		sum := sha256.Sum256(message)
		return ecdsa.VerifyASN1(public, sum[:], signature)
	}
	return false
}

// Signer is a private key.
type Signer struct {
	name string
	key  crypto.Signer
}

// ParseSigner returns the private key in text: PKCS #8 or SEC 1 in PEM, or one that cosign has encrypted with password. name is the file's
// name for errors, which are ErrInvalid.
func ParseSigner(name string, text []byte, password string) (*Signer, error) {
	block, rest := pem.Decode(pemfile.Clean(text))
	if block != nil && block.Type == "EC PARAMETERS" { // openssl ecparam writes them in front
		block, _ = pem.Decode(rest)
	}
	if block == nil {
		return nil, broker.ErrInvalid.With("%s has no private key in PEM; %s", name, remedy)
	}
	var key any
	var err error
	switch block.Type {
	case "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "ENCRYPTED SIGSTORE PRIVATE KEY", "ENCRYPTED COSIGN PRIVATE KEY":
		var der []byte
		if der, err = encrypted.Decrypt(block.Bytes, []byte(password)); err != nil {
			return nil, broker.ErrInvalid.With("%s is encrypted, and the password is missing or wrong: set PARLEY_KEY_PASSWORD or PARLEY_KEY_PASSWORD_FILE", name)
		}
		key, err = x509.ParsePKCS8PrivateKey(der)
	case "ENCRYPTED PRIVATE KEY":
		return nil, broker.ErrInvalid.With("%s uses an unsupported encryption: decrypt it with openssl pkey -in %s -out FILE", name, name)
	default:
		return nil, broker.ErrInvalid.With("%s has a %s, but a private key is required", name, strings.ToLower(block.Type))
	}
	if err != nil {
		return nil, broker.ErrInvalid.With("%s has a private key that cannot be read: %v", name, err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, usable(name, key)
	}
	return &Signer{name, signer}, usable(name, signer.Public())
}

// Key is the public key of the pair.
func (s *Signer) Key() Key { return Key{s.name, s.key.Public()} }

// Sign returns the signature of a message.
func (s *Signer) Sign(message []byte) ([]byte, error) {
	sum := sha256.Sum256(message)
	signed, options := sum[:], crypto.SignerOpts(crypto.SHA256)
	if _, ok := s.key.(ed25519.PrivateKey); ok { // ed25519 signs the message itself, not a digest
		signed, options = message, crypto.Hash(0)
	}
	signature, err := s.key.Sign(rand.Reader, signed, options)
	if err != nil {
		return nil, fmt.Errorf("cannot sign with the key %s: %w", s.name, err)
	}
	return signature, nil
}
