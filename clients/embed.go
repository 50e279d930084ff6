// Package clients embeds the sources of the Node and Python clients, so that the parley command can supply them.
// It is not for other programs; it would be internal if go:embed could reach a parent folder.
package clients

import "embed"

// Sources holds what the packages are built from, in the folders node and python.
//
//go:embed node/README.md node/build.mjs node/package.json node/package-lock.json node/tsconfig.json node/src
//go:embed python/README.md python/pyproject.toml python/src/parley_client/py.typed
//go:embed python/src/parley_client/*.py python/src/parley_client/*/*.py
var Sources embed.FS

// SharedWithPlugins holds the part of the Node client that the runtime of TypeScript plugins imports. It is apart from Sources, so that a
// program that only builds plugins does not link both clients.
//
//go:embed node/src/shared
var SharedWithPlugins embed.FS
