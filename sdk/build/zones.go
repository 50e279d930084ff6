package build

import "bytes"

// zones is a file, added to the plugin's main package, that embeds the time zone database: a guest has no zone files to
// read.
const zones = "package main\n\nimport _ \"time/tzdata\"\n"

// usesZones reports whether a module looks up time zones by name; the linker drops that code otherwise. Only then is
// the database, about 450 KB, worth adding.
func usesZones(wasm []byte) bool {
	return bytes.Contains(wasm, []byte("time.LoadLocation\x00")) && !bytes.Contains(wasm, []byte("time/tzdata"))
}
