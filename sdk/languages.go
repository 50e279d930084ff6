//go:build !wasip1

package sdk

import "embed"

// OtherLanguages holds the SDKs of other languages than Go, one file each, for new plugins, and the npm package "parley" for tests.
//
//go:embed c/parley.h rust/src/parley.rs assemblyscript/assembly/parley.ts zig/parley.zig typescript/parley.d.ts typescript/package
var OtherLanguages embed.FS

// TypeScriptToolchain holds the runtime and the build scripts of TypeScript and JavaScript plugins, with the lock file of their npm packages.
//
//go:embed typescript/package.json typescript/package-lock.json typescript/build typescript/runtime typescript/web
var TypeScriptToolchain embed.FS
