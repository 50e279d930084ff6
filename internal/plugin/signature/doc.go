// Package signature signs modules and verifies their signatures against trusted keys.
//
// A signature is of the module itself, or of a manifest in a registry that names the module by its sha256. Both are those that cosign makes
// with a key, without a transparency log or CA: ECDSA on P-256 with SHA-256 in ASN.1, or ed25519. The package reads no file and knows no
// registry, so a host can check what it takes from Redis. The command and package registry use it.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package signature
