package compute

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"slices"

	"parley/sdk/abi"
)

// One operation with a key cannot be interrupted, so keys are bounded.
const (
	minRSABits, maxRSABits = 1024, 8192
	maxKeyBytes            = 16 << 10 // in any format

	curveEd25519 = "Ed25519"
	parsePrice   = 500_000
)

var (
	curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

	errKeyType = failf(abi.ErrNotAvailable, "a key must be RSA with two primes, or on the curve P-256, P-384, P-521 or Ed25519")
	errRSASize = failf(abi.ErrNotAvailable, "an RSA key must have %d to %d bits", minRSABits, maxRSABits)
)

func errMalformed(format string) error {
	return failf(abi.ErrFormat, "the key is not valid in the format %s", format)
}

func scalarSize(curve elliptic.Curve) int { return (curve.Params().BitSize + 7) / 8 }

// exponentiationPrice is the price of one modular exponentiation with numbers of that size.
func exponentiationPrice(bits int) int { return bits * bits / 512 * bits }

// keyPrice is the price of one signature.
func keyPrice(key crypto.PublicKey) int {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return 2 * exponentiationPrice(key.N.BitLen()/2)
	case *ecdsa.PublicKey:
		return 16 * exponentiationPrice(key.Params().BitSize)
	}
	return parsePrice
}

// admit charges fuel for parsing a key.
func (c *call) admit(encoded []byte) error {
	if len(encoded) > maxKeyBytes {
		return failf(abi.ErrTooLarge, "a key may have at most %d KiB", maxKeyBytes>>10)
	}
	c.Pay(parsePrice)
	return nil
}

func checkPublic(key crypto.PublicKey) error {
	switch key := key.(type) {
	case *rsa.PublicKey:
		if bits := key.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return errRSASize
		}
		return nil
	case *ecdsa.PublicKey:
		if curves[key.Params().Name] != nil {
			return nil
		}
	case ed25519.PublicKey:
		return nil
	}
	return errKeyType
}

// admitRSA charges fuel for validating a private key, and rejects numbers with which that would take long.
func (c *call) admitRSA(n, p, q *big.Int) error {
	if n.BitLen() < minRSABits || n.BitLen() > maxRSABits || max(p.BitLen(), q.BitLen()) > maxRSABits/2+64 {
		return errRSASize
	}
	c.Pay(exponentiationPrice(max(p.BitLen(), q.BitLen())))
	return nil
}

// admitPKCS1 is admitRSA for an encoded key. It accepts what is not an RSA key.
func (c *call) admitPKCS1(der []byte) error {
	var key struct {
		Version       int
		N, E, D, P, Q *big.Int
	}
	if _, err := asn1.Unmarshal(der, &key); err != nil {
		return nil
	}
	if key.Version != 0 {
		return errKeyType
	}
	return c.admitRSA(key.N, key.P, key.Q)
}

func (c *call) parsePKCS8(der []byte) (crypto.Signer, error) {
	if err := c.admit(der); err != nil {
		return nil, err
	}
	var outer struct {
		Version   int
		Algorithm pkix.AlgorithmIdentifier
		Key       []byte
	}
	if _, err := asn1.Unmarshal(der, &outer); err != nil {
		return nil, errMalformed("pkcs8")
	}
	if err := c.admitPKCS1(outer.Key); err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, errMalformed("pkcs8")
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, errKeyType
	}
	return signer, checkPublic(signer.Public())
}

func (c *call) parseSPKI(der []byte) (crypto.PublicKey, error) {
	if err := c.admit(der); err != nil {
		return nil, err
	}
	key, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return nil, errMalformed("spki")
	}
	return key, checkPublic(key)
}

// parsePEM returns the first key in text, or that of the first certificate.
func (c *call) parsePEM(text []byte) (key any, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "PRIVATE KEY":
			return c.parsePKCS8(block.Bytes)
		case "PUBLIC KEY":
			return c.parseSPKI(block.Bytes)
		case "RSA PRIVATE KEY":
			if err := c.admitPKCS1(block.Bytes); err != nil {
				return nil, err
			}
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "RSA PUBLIC KEY":
			key, err = x509.ParsePKCS1PublicKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "CERTIFICATE":
			var certificate *x509.Certificate
			if certificate, err = x509.ParseCertificate(block.Bytes); err == nil {
				key = certificate.PublicKey
			}
		default:
			continue
		}
		if err == nil {
			return key, nil
		}
		break
	}
	return nil, failf(abi.ErrFormat, "the text has no valid, unencrypted key in the format pem")
}

// parseRaw reads a public key: an uncompressed point, or the 32 bytes of Ed25519.
func parseRaw(curve string, raw []byte) (crypto.PublicKey, error) {
	if curve == curveEd25519 {
		if len(raw) != ed25519.PublicKeySize {
			return nil, failf(abi.ErrFormat, "an Ed25519 key has %d bytes", ed25519.PublicKeySize)
		}
		return ed25519.PublicKey(slices.Clone(raw)), nil
	}
	if curves[curve] == nil {
		return nil, errKeyType
	}
	if len(raw) == 1+scalarSize(curves[curve]) && raw[0]&^1 == 2 {
		return nil, failf(abi.ErrNotAvailable, "the point is compressed: pass it uncompressed, or as a JWK")
	}
	key, err := ecdsa.ParseUncompressedPublicKey(curves[curve], raw)
	if err != nil {
		return nil, failf(abi.ErrFormat, "the key is not a point on %s", curve)
	}
	return key, nil
}

// parseKey returns a crypto.Signer or a public key.
func (c *call) parseKey() (any, error) {
	if err := c.admit(c.input); err != nil {
		return nil, err
	}
	switch c.text("from") {
	case "pkcs8":
		return c.parsePKCS8(c.input)
	case "spki":
		return c.parseSPKI(c.input)
	case "pem":
		return c.parsePEM(c.input)
	case "jwk":
		return c.parseJWK(c.input)
	case "raw":
		return parseRaw(c.text("curve"), c.input)
	}
	return nil, failf(abi.ErrNotAvailable, "from must be pkcs8, spki, pem, jwk or raw")
}

func convertKey(c *call) ([]byte, error) {
	public, err := c.parseKey()
	if err != nil {
		return nil, err
	}
	private, isPrivate := public.(crypto.Signer)
	if isPrivate {
		public = private.Public()
	}
	if err := checkPublic(public); err != nil {
		return nil, err
	}
	switch c.text("to") {
	case "pkcs8":
		if !isPrivate {
			return nil, failf(abi.ErrFormat, "the key is public, and a private one is needed")
		}
		return x509.MarshalPKCS8PrivateKey(private)
	case "spki":
		return x509.MarshalPKIXPublicKey(public)
	case "jwk":
		return marshalJWK(public, private)
	case "raw":
		return marshalRaw(public)
	}
	return nil, failf(abi.ErrNotAvailable, "to must be pkcs8, spki, jwk or raw")
}

func marshalRaw(key crypto.PublicKey) ([]byte, error) {
	switch key := key.(type) {
	case *ecdsa.PublicKey:
		return key.Bytes()
	case ed25519.PublicKey:
		return key, nil
	}
	return nil, failf(abi.ErrInvalid, "an RSA key has no raw format")
}
