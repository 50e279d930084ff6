package templates

import (
	"bytes"
	"crypto/ecdh"
	"crypto/hpke"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/internal/text/usertext"
)

// A secret is encrypted to a public key (HPKE, RFC 9180) that hosts derive from secret_key and publish. So whoever sets one needs no key, and
// cannot read any. The stored form is the id of the key, then the ciphertext.
const (
	minKeyLength = 32
	keyIDBytes   = 8
)

var kem, kdf, aead = hpke.DHKEM(ecdh.X25519()), hpke.HKDFSHA256(), hpke.AES256GCM()

// lineEndings follow a key in its other spellings. Release 0.9 kept the final newline of a variable and dropped that of a file, so it derived
// two keys from one text.
var lineEndings = []string{"", "\n", "\r\n", "\r", "\n\n"}

// Key is what is derived from each spelling of one text. The first is the canonical one, without a BOM or a line ending. The others only open.
type Key []hpke.PrivateKey

// Keyring has a template's keys, the current one first. The zero value has none.
type Keyring []Key

// With returns the keyring with the key that is derived from text. The error text is phrased to follow the key's name.
func (k Keyring) With(text string) (Keyring, error) {
	if len(text) < minKeyLength {
		return nil, fmt.Errorf("has fewer than %d characters; make one with: openssl rand -hex 32", minKeyLength)
	}
	bare := strings.TrimRight(usertext.TrimMark(text), "\r\n")
	var spellings []string
	for _, ending := range lineEndings {
		spellings = append(spellings, bare+ending)
	}
	if !slices.Contains(spellings, text) {
		spellings = append(spellings, text)
	}
	key := make(Key, len(spellings))
	for i, spelling := range spellings {
		var err error
		if key[i], err = kem.DeriveKeyPair([]byte(spelling)); err != nil {
			return nil, err
		}
	}
	return append(k, key), nil
}

// Public returns the public keys of all spellings. The first is the one to seal to.
func (k Keyring) Public() (keys [][]byte) {
	for _, key := range slices.Concat(k...) {
		keys = append(keys, key.PublicKey().Bytes())
	}
	return keys
}

// Seal encrypts a secret. The result opens only under the same two names.
func Seal(publicKey []byte, plugin, secret, value string) ([]byte, error) {
	key, err := kem.NewPublicKey(publicKey)
	if err != nil {
		return nil, err
	}
	sealed, err := hpke.Seal(key, kdf, aead, boundTo(plugin, secret), []byte(value))
	return append(keyID(publicKey), sealed...), err
}

// IsSealedTo reports whether Seal was given one of the keys.
func IsSealedTo(publicKeys [][]byte, sealed []byte) bool {
	return slices.ContainsFunc(publicKeys, func(key []byte) bool { return bytes.HasPrefix(sealed, keyID(key)) })
}

// Open decrypts what Seal returned.
func (k Keyring) Open(plugin, secret string, sealed []byte) (string, error) {
	for _, key := range slices.Concat(k...) {
		if bytes.HasPrefix(sealed, keyID(key.PublicKey().Bytes())) {
			value, err := hpke.Open(key, kdf, aead, boundTo(plugin, secret), sealed[keyIDBytes:])
			return string(value), err
		}
	}
	return "", errors.New("it was set under another secret_key; give the template that one as previous_secret_key, or set the secret again")
}

func keyID(publicKey []byte) []byte {
	sum := sha256.Sum256(publicKey)
	return sum[:keyIDBytes:keyIDBytes]
}

func boundTo(plugin, secret string) []byte {
	return []byte("parley plugin secret\x00" + plugin + "\x00" + secret)
}
