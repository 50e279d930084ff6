package guest

import (
	"crypto/sha256"
	"encoding/hex"

	"parley/internal/runner/meter"
	"parley/internal/runner/packed"
)

// Info describes a module and the limits it runs under.
type Info struct {
	Digest  string         // sha256 of the module, in hexadecimal
	Size    int            // of the module, in bytes
	Command bool           // a WASI command; otherwise it exports parley_handle
	Memory  meter.Memory   // pages of 64 KiB it starts with and may grow to
	Imports []meter.Import // in the order of the module
	Exports []meter.Export // in the order of the module
	Needs   []Capability   // what the functions it imports need
	Checks  int            // places at which its work is counted
	Limits  Limits         // that apply, defaults filled in
}

// Inspect describes a module without compiling it. The error says why Load would reject it; the Info is then filled in as
// far as the module could be read.
func Inspect(wasm []byte, limits Limits) (Info, error) {
	limits = limits.withDefaults()
	if err := limits.check(); err != nil {
		return Info{}, refused("", err)
	}
	if _, err := packed.Files(wasm); err != nil {
		return Info{}, refused("", err)
	}
	module, err := decode(wasm)
	if err != nil {
		return Info{}, refused("", err)
	}
	sum := sha256.Sum256(wasm)
	info, err := describe(hex.EncodeToString(sum[:]), wasm, module, limits)
	if err != nil {
		return info, refused("", err)
	}
	return info, nil
}
