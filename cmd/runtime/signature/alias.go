// Package signature keeps a released import path working.
//
// Deprecated: import parley/host/signature.
package signature

import "parley/host/signature"

// The types of parley/host/signature.
type (
	Key    = signature.Key
	Module = signature.Module
	Signer = signature.Signer
)

// The constants of parley/host/signature.
const (
	BundleType       = signature.BundleType
	MaxBundleBytes   = signature.MaxBundleBytes
	MaxFileBytes     = signature.MaxFileBytes
	MaxKeyBytes      = signature.MaxKeyBytes
	MaxManifestBytes = signature.MaxManifestBytes
	MaxPayloadBytes  = signature.MaxPayloadBytes
	ModuleType       = signature.ModuleType
	SignPredicate    = signature.SignPredicate
)

// The variables and functions of parley/host/signature.
var (
	Check       = signature.Check
	DigestOf    = signature.DigestOf
	Format      = signature.Format
	ModuleIn    = signature.ModuleIn
	Parse       = signature.Parse
	ParseBundle = signature.ParseBundle
	ParseKeys   = signature.ParseKeys
	ParseSigner = signature.ParseSigner
	Payload     = signature.Payload
)
