package meter_test

import (
	"context"
	"encoding/hex"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"

	"parley/internal/runner/meter"
	"parley/internal/testkit/tier"
)

// TestMachineCodeIsNotUnderestimated: for every instruction that computes, and for each costly shape. What a module is refused for would
// otherwise come true: some instructions are fifty times as long in machine code as others.
func TestMachineCodeIsNotUnderestimated(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	empty := machineCode(t, computes(0, "i>i", nil))
	for _, o := range operations {
		prefix, err := hex.DecodeString(o.prefix)
		if err != nil {
			t.Fatal(err)
		}
		for _, number := range strings.Fields(o.numbers) {
			n, err := hex.DecodeString(number)
			if err != nil {
				t.Fatal(err)
			}
			module := computes(500, o.types, cat(prefix, instructionOf(o.prefix, n[0])))
			wantEnough(t, o.prefix+number, module, machineCode(t, module)-empty)
		}
	}
	for name, shape := range shapes {
		if name != "conditions in each other around locals" { // bounded by time: real programs have such places, and no code for most of them
			module := shape.module(300, 1)
			wantEnough(t, name, module, machineCode(t, module)-empty)
		}
	}
}

func wantEnough(t *testing.T, name string, module []byte, real float64) {
	t.Helper()
	if estimated := meter.MachineCode(module); estimated < 0.6*real {
		t.Errorf("%s: %.0f bytes are expected, it has %.0f", name, estimated, real)
	}
}

// instructionOf is the instruction behind its prefix, with what follows it.
func instructionOf(prefix string, n byte) []byte {
	switch {
	case prefix == "" && n < 0x45, prefix == "fd" && n < 12:
		return []byte{n, 0, 0} // alignment, offset
	case prefix == "fd" && n > 20 && n < 35:
		return []byte{n, 0} // lane
	case prefix == "fd":
		return leb(uint64(n))
	}
	return []byte{n}
}

// computes is a module that does an operation n times, from globals and to a global.
func computes(n int, types string, operation []byte) []byte {
	const kinds = "ilfdv"
	from, to, _ := strings.Cut(types, ">")
	var code []byte
	for _, k := range from {
		code = append(code, 0x23, byte(strings.IndexRune(kinds, k)))
	}
	code = cat(code, operation, []byte{0x24, byte(strings.Index(kinds, to))})
	return wasm(
		section(secType, 1, 0x60, 0, 0),
		section(secFunction, 1, 0),
		section(secMemory, 1, 0, 1),
		section(secGlobal, cat([]byte{5, 0x7f, 1, 0x41, 0, 0x0b, 0x7e, 1, 0x42, 0, 0x0b, 0x7d, 1, 0x43}, make([]byte, 4),
			[]byte{0x0b, 0x7c, 1, 0x44}, make([]byte, 8), []byte{0x0b, 0x7b, 1, 0xfd, 12}, make([]byte, 16), []byte{0x0b})...),
		section(secExport, 1, 1, 'f', 0, 0),
		section(secCode, vector(sized(cat([]byte{0}, times(n, code...), []byte{0x0b})...))...),
	)
}

// machineCode is how many bytes a module is compiled to, as its entry in the cache tells.
func machineCode(t *testing.T, module []byte) (size float64) {
	t.Helper()
	m, err := meter.Rewrite(module, meter.Options{})
	if err != nil {
		t.Fatal(err)
	}
	dir, ctx := t.TempDir(), context.Background()
	cache, err := wazero.NewCompilationCacheWithDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer cache.Close(ctx)
	r := wazero.NewRuntimeWithConfig(ctx, engines["compiler"]().WithCompilationCache(cache))
	defer r.Close(ctx)
	if _, err := r.CompileModule(ctx, m.Bytes); err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			size += float64(info.Size())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return size
}
