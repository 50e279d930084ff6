package compute

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"math/big"
	"slices"
	"strings"

	"parley/sdk/abi"
)

// jwk holds the members of a JSON Web Key (RFC 7517) that make up the key.
type jwk struct {
	Type  string    `json:"kty"`
	Curve string    `json:"crv,omitempty"`
	X     base64URL `json:"x,omitempty"`
	Y     base64URL `json:"y,omitempty"`
	N     base64URL `json:"n,omitempty"`
	E     base64URL `json:"e,omitempty"`
	D     base64URL `json:"d,omitempty"`
	P     base64URL `json:"p,omitempty"`
	Q     base64URL `json:"q,omitempty"`
	DP    base64URL `json:"dp,omitempty"`
	DQ    base64URL `json:"dq,omitempty"`
	QI    base64URL `json:"qi,omitempty"`
}

type base64URL []byte

func (b base64URL) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, b), nil
}

// standardBase64 converts the other alphabet and padding, which some issuers of keys use and Node accepts.
var standardBase64 = strings.NewReplacer("+", "-", "/", "_", "=", "")

func (b *base64URL) UnmarshalText(text []byte) (err error) {
	*b, err = base64.RawURLEncoding.DecodeString(standardBase64.Replace(string(text)))
	return err
}

func (b base64URL) integer() *big.Int { return new(big.Int).SetBytes(b) }

// padded restores the leading zeros that some issuers of keys leave out.
func (b base64URL) padded(size int) []byte { return append(make([]byte, max(size-len(b), 0)), b...) }

var errKeyMismatch = failf(abi.ErrFormat, "the private and public members of the JWK do not belong together")

func (c *call) parseJWK(text []byte) (any, error) {
	var k jwk
	if json.Unmarshal(text, &k) != nil {
		return nil, errMalformed("jwk")
	}
	switch {
	case k.Type == "RSA":
		return c.rsaKeyOf(&k)
	case k.Type == "EC" && curves[k.Curve] != nil:
		size := scalarSize(curves[k.Curve])
		public, err := parseRaw(k.Curve, slices.Concat([]byte{4}, k.X.padded(size), k.Y.padded(size)))
		if err != nil || k.D == nil {
			return public, err
		}
		private, err := ecdsa.ParseRawPrivateKey(curves[k.Curve], k.D.padded(size))
		if err != nil || !private.PublicKey.Equal(public) {
			return nil, errKeyMismatch
		}
		return private, nil
	case k.Type == "OKP" && k.Curve == curveEd25519:
		public, err := parseRaw(k.Curve, k.X)
		if err != nil || k.D == nil {
			return public, err
		}
		if len(k.D) != ed25519.SeedSize || !public.(ed25519.PublicKey).Equal(ed25519.NewKeyFromSeed(k.D).Public()) {
			return nil, errKeyMismatch
		}
		return ed25519.NewKeyFromSeed(k.D), nil
	}
	return nil, errKeyType
}

func (c *call) rsaKeyOf(k *jwk) (any, error) {
	e := k.E.integer()
	if len(k.N) == 0 || e.BitLen() < 2 || e.BitLen() > 31 {
		return nil, errMalformed("jwk")
	}
	public := rsa.PublicKey{N: k.N.integer(), E: int(e.Int64())}
	if k.D == nil {
		return &public, nil
	}
	private := &rsa.PrivateKey{PublicKey: public, D: k.D.integer(), Primes: []*big.Int{k.P.integer(), k.Q.integer()}}
	if err := c.admitRSA(public.N, private.Primes[0], private.Primes[1]); err != nil {
		return nil, err
	}
	if private.Precompute(); private.Validate() != nil {
		return nil, errKeyMismatch
	}
	return private, nil
}

// marshalJWK encodes a key as a JWK. private is nil for a public key.
func marshalJWK(public crypto.PublicKey, private crypto.Signer) (_ []byte, err error) {
	var k jwk
	switch key := public.(type) {
	case *rsa.PublicKey:
		k = jwk{Type: "RSA", N: key.N.Bytes(), E: big.NewInt(int64(key.E)).Bytes()}
	case *ecdsa.PublicKey:
		point, err := key.Bytes()
		if err != nil {
			return nil, err
		}
		size := scalarSize(key.Curve)
		k = jwk{Type: "EC", Curve: key.Params().Name, X: point[1 : 1+size], Y: point[1+size:]}
	case ed25519.PublicKey:
		k = jwk{Type: "OKP", Curve: curveEd25519, X: base64URL(key)}
	}
	switch key := private.(type) {
	case *rsa.PrivateKey:
		k.D, k.P, k.Q = key.D.Bytes(), key.Primes[0].Bytes(), key.Primes[1].Bytes()
		k.DP, k.DQ, k.QI = key.Precomputed.Dp.Bytes(), key.Precomputed.Dq.Bytes(), key.Precomputed.Qinv.Bytes()
	case *ecdsa.PrivateKey:
		if k.D, err = key.Bytes(); err != nil {
			return nil, err
		}
	case ed25519.PrivateKey:
		k.D = key.Seed()
	}
	return json.Marshal(k)
}
