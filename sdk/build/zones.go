package build

import "bytes"

// zones is a file of the plugin's main package that brings the database of time
// zones: a guest sees no files that it could read it from.
const zones = "package main\n\nimport _ \"time/tzdata\"\n"

// usesZones reports whether a module asks for time zones by name. The linker
// leaves out what is never called, and with the database, about 450 KB, a
// plugin that does not ask would be larger for nothing.
func usesZones(wasm []byte) bool {
	return bytes.Contains(wasm, []byte("time.LoadLocation\x00")) && !bytes.Contains(wasm, []byte("time/tzdata"))
}
