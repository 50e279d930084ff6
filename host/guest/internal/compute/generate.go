package compute

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"io"
	"math/big"

	"parley/sdk/abi"
)

const (
	maxGeneratedRSABits = 4096
	rsaExponent         = 65537
	primalityRounds     = 5 // of Miller-Rabin, besides Baillie-PSW; FIPS 186-5 asks for at most 5 at these sizes
)

// generateKey does not call the GenerateKey functions of package crypto: they ignore the caller's random source, and that of RSA can run for
// seconds without a way to stop it.
func generateKey(c *call) ([]byte, error) {
	var key crypto.Signer
	var err error
	switch curve := c.text("curve"); {
	case (curve == "") == (c.params["bits"] == nil):
		err = failf(abi.ErrInvalid, "pass either curve, or bits for an RSA key")
	case curve == "":
		key, err = c.generateRSA()
	case curve == curveEd25519:
		c.Pay(parsePrice)
		seed := make([]byte, ed25519.SeedSize)
		_, err = io.ReadFull(c.Random, seed)
		key = ed25519.NewKeyFromSeed(seed)
	case curves[curve] != nil:
		key, err = c.generateECDSA(curves[curve])
	default:
		err = errKeyType
	}
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}

// randomBits returns a number of at most that many bits, big-endian.
func (c *call) randomBits(bits int) ([]byte, error) {
	b := make([]byte, (bits+7)/8)
	_, err := io.ReadFull(c.Random, b)
	b[0] &= 0xff >> (8*len(b) - bits)
	return b, err
}

func (c *call) generateECDSA(curve elliptic.Curve) (*ecdsa.PrivateKey, error) {
	for {
		c.Pay(keyPrice(&ecdsa.PublicKey{Curve: curve}))
		scalar, err := c.randomBits(curve.Params().BitSize)
		if err != nil {
			return nil, err
		}
		if key, err := ecdsa.ParseRawPrivateKey(curve, scalar); err == nil { // it rejects a scalar outside the group
			return key, nil
		}
	}
}

func (c *call) generateRSA() (*rsa.PrivateKey, error) {
	bits, err := c.number("bits", minRSABits, maxGeneratedRSABits)
	if err != nil {
		return nil, failf(abi.ErrNotAvailable, "a generated RSA key must have %d to %d bits", minRSABits, maxGeneratedRSABits)
	}
	one := big.NewInt(1)
	for {
		p, err := c.randomPrime(int(bits+1) / 2)
		if err != nil {
			return nil, err
		}
		q, err := c.randomPrime(int(bits) / 2)
		if err != nil {
			return nil, err
		}
		pLess, qLess := new(big.Int).Sub(p, one), new(big.Int).Sub(q, one)
		lcm := new(big.Int).Div(new(big.Int).Mul(pLess, qLess), new(big.Int).GCD(nil, nil, pLess, qLess))
		d := new(big.Int).ModInverse(big.NewInt(rsaExponent), lcm)
		if d == nil {
			continue
		}
		key := &rsa.PrivateKey{PublicKey: rsa.PublicKey{N: new(big.Int).Mul(p, q), E: rsaExponent}, D: d, Primes: []*big.Int{p, q}}
		if key.Precompute(); key.Validate() == nil { // it also rejects primes that are too close, and a small d
			return key, nil
		}
	}
}

// randomPrime sets the two highest bits, so that the product of two primes has the sum of their sizes.
func (c *call) randomPrime(bits int) (*big.Int, error) {
	for {
		c.Pay(exponentiationPrice(bits) / 2) // trial division rejects most candidates
		b, err := c.randomBits(bits)
		if err != nil {
			return nil, err
		}
		n := new(big.Int).SetBytes(b)
		n.SetBit(n, bits-1, 1).SetBit(n, bits-2, 1).SetBit(n, 0, 1)
		if n.ProbablyPrime(primalityRounds) {
			return n, nil
		}
	}
}
