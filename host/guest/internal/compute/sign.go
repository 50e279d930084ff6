package compute

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/asn1"
	"math/big"

	"parley/sdk/abi"
)

const (
	schemePKCS1   = "RSASSA-PKCS1-v1_5"
	schemePSS     = "RSA-PSS"
	schemeECDSA   = "ECDSA"
	schemeEd25519 = "Ed25519"
)

// signed is what is signed or verified: a digest with its options, or for Ed25519 the whole input.
type signed struct {
	message []byte
	options crypto.SignerOpts
}

// prepare checks that the scheme fits the key, and hashes the input.
func (c *call) prepare(key crypto.PublicKey) (signed, error) {
	var fits bool
	scheme := c.text("scheme")
	switch scheme {
	case schemePKCS1, schemePSS:
		_, fits = key.(*rsa.PublicKey)
	case schemeECDSA:
		_, fits = key.(*ecdsa.PublicKey)
	case schemeEd25519:
		_, fits = key.(ed25519.PublicKey)
	default:
		return signed{}, failf(abi.ErrNotAvailable, "scheme must be %s, %s, %s or %s", schemePKCS1, schemePSS, schemeECDSA, schemeEd25519)
	}
	switch {
	case !fits:
		return signed{}, failf(abi.ErrInvalid, "the key is not one for %s", scheme)
	case scheme != schemePSS && c.params["salt_length"] != nil, scheme == schemeEd25519 && c.params["hash"] != nil:
		return signed{}, failf(abi.ErrInvalid, "only %s takes a salt_length, and %s takes no hash", schemePSS, schemeEd25519)
	case scheme == schemeEd25519:
		c.Pay(2 * hashPrice * len(c.input))
		return signed{c.input, crypto.Hash(0)}, nil
	}
	id, newHash, err := c.hash()
	if err != nil {
		return signed{}, err
	}
	s := signed{sum(newHash(), c.input), id}
	if scheme == schemePSS {
		salt, err := c.numberOr("salt_length", int64(id.Size()), 0, maxRSABits/8)
		if err != nil {
			return signed{}, err
		}
		if salt == 0 { // to crypto/rsa it means any length
			return signed{}, failf(abi.ErrNotAvailable, "the salt of %s must have at least 1 byte", schemePSS)
		}
		s.options = &rsa.PSSOptions{SaltLength: int(salt), Hash: id}
	}
	return s, nil
}

func sign(c *call) ([]byte, error) {
	key, err := c.parsePKCS8(c.params["key"])
	if err != nil {
		return nil, err
	}
	s, err := c.prepare(key.Public())
	if err != nil {
		return nil, err
	}
	c.Pay(keyPrice(key.Public()))
	if ec, ok := key.(*ecdsa.PrivateKey); ok {
		return signECDSA(ec, s)
	}
	signature, err := key.Sign(c.Random, s.message, s.options)
	if err != nil {
		return nil, failf(abi.ErrInvalid, "cannot sign: %v", err)
	}
	return signature, nil
}

// signECDSA returns r and s side by side. The nonce is derived as in RFC 6979, so it does not depend on the guest's random source, which a test may seed.
func signECDSA(key *ecdsa.PrivateKey, s signed) ([]byte, error) {
	der, err := key.Sign(nil, s.message, s.options)
	if err != nil {
		return nil, failf(abi.ErrInvalid, "cannot sign: %v", err)
	}
	var pair struct{ R, S *big.Int }
	if _, err := asn1.Unmarshal(der, &pair); err != nil {
		return nil, err
	}
	size := scalarSize(key.Curve)
	return append(pair.R.FillBytes(make([]byte, size)), pair.S.FillBytes(make([]byte, size))...), nil
}

func verify(c *call) ([]byte, error) {
	key, err := c.parseSPKI(c.params["key"])
	if err != nil {
		return nil, err
	}
	s, err := c.prepare(key)
	if err != nil {
		return nil, err
	}
	c.Pay(keyPrice(key))
	if isValid(key, s, c.params["signature"]) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}

func isValid(key crypto.PublicKey, s signed, signature []byte) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		if pss, ok := s.options.(*rsa.PSSOptions); ok {
			return rsa.VerifyPSS(key, pss.Hash, s.message, signature, pss) == nil
		}
		return rsa.VerifyPKCS1v15(key, s.options.HashFunc(), s.message, signature) == nil
	case *ecdsa.PublicKey:
		size := scalarSize(key.Curve)
		return len(signature) == 2*size && ecdsa.Verify(key, s.message, new(big.Int).SetBytes(signature[:size]), new(big.Int).SetBytes(signature[size:]))
	case ed25519.PublicKey:
		return ed25519.Verify(key, s.message, signature)
	}
	return false
}
