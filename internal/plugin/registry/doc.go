// Package registry pushes modules to OCI registries and pulls them, with their signatures.
//
// An artifact has the layout that the CNCF has agreed on for WebAssembly: a config of the type application/vnd.wasm.config.v0+json and the module
// as its only layer. Its bytes depend on the module and the name of the repository alone, so pushing twice gives the same digest. Signatures are
// stored where cosign keeps them, under the tag sha256-….sig of the same repository.
//
// A registry is not trusted: what it sends is bounded before it is read, and compared with its digest. The command uses the package; hosts know
// nothing of registries beyond the source of a plugin.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package registry
