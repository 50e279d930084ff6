// Package deploy decides which version of each plugin a host runs.
//
// [Load] reads a module from a file, a folder or a registry; [Grant] and [Verify] check it against a config file. A [Manager] does that for all
// plugins of a host, compiles them, and then follows the deployments in the broker: new versions, rollbacks, canaries and shadows. A version that
// cannot run on this host is rejected and reported, and the previous one keeps running. On a starting host the plugin
// waits instead, unless no host has ever started that version.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package deploy
