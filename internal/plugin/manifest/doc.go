// Package manifest reads plugin.yaml, in which a plugin says what it is, what it handles and what it needs, and
// compares that with what the config file grants.
//
// The manifest travels in the module, as a custom section named parley.manifest that holds it as JSON with the same
// keys. So the digest of the module covers it, and one file is all that a host needs. [Parse] reads plugin.yaml,
// [Embed] puts it into a module, [Of] takes it out again, [Manifest.Grant] compares.
//
// A module without a manifest runs as the config file says. docs/reference/manifest.md has every key with its default.
//
// The package does no I/O. Package pluginbuild embeds manifests, and the commands serve, apply and plugin inspect
// compare them.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package manifest
