// Package sdks tests the SDKs of all languages: that each has every function and number of the ABI, and that a module made with it does the
// same as one made with any other.
//
// The second half of each SDK is made from docs/reference/abi.md and package sdk/abi by `go test ./internal/testkit/sdks -update`. The behaviour suite runs
// modules as a host does; those of Rust, AssemblyScript and Zig need the toolchains that `make test-sdks` installs.
package sdks
