package meter_test

import (
	"bytes"
	"errors"
	"math"
	"runtime"
	"strings"
	"testing"

	"parley/internal/runner/meter"
	"parley/internal/testkit/tier"
)

// Two modules that kill a host by their mere decoding in wazero 1.12.0: the Go runtime ends the process for lack of memory,
// which no recover can catch.
var (
	// An import section that claims 2^32-1 imports.
	importsKiller = wasm([]byte{secCustom, 7, 6, 'k', 'i', 'l', 'l', 'e', 'r'}, section(secImport, 0xff, 0xff, 0xff, 0xff, 0x0f))
	// A function that declares 2^32-1 locals.
	localsKiller = wasm(section(secType, 1, 0x60, 0, 0), section(secFunction, 1, 0),
		section(secCode, 1, 10, 1, 0xff, 0xff, 0xff, 0xff, 0x0f, 0x7f, 0x01, 0x01, 0x0b))
)

func TestRefusedModules(t *testing.T) {
	for _, c := range refusals {
		t.Run(c.name, func(t *testing.T) {
			_, err := meter.Rewrite(c.module, meter.Options{})
			var e *meter.Error
			if !errors.As(err, &e) || !errors.Is(err, c.kind) {
				t.Fatalf("got %v, want %v", err, c.kind)
			}
			if e.Section != c.in || c.offset >= 0 && e.Offset != c.offset || !strings.Contains(e.Reason, c.reason) {
				t.Errorf("got %v; want %q in section %q at %#x", err, c.reason, c.in, c.offset)
			}
		})
	}
}

func TestKillersAreAsSmallAsTheyWereFound(t *testing.T) {
	if len(importsKiller) != 24 || len(localsKiller) != 32 {
		t.Errorf("got %d and %d bytes, want 24 and 32", len(importsKiller), len(localsKiller))
	}
}

func slicesRepeat(b []byte, n int) [][]byte {
	all := make([][]byte, n)
	for i := range all {
		all[i] = b
	}
	return all
}

// TestWorkingMemoryStaysSmall rewrites modules of almost 1 MiB that are as dense as possible in what the rewriter keeps or adds.
func TestWorkingMemoryStaysSmall(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	const size = 1<<20 - 1000
	fill := func(code ...byte) []byte { return bytes.Repeat(code, size/len(code)) }
	loops := func(code ...byte) []byte {
		body := cat([]byte{0}, bytes.Repeat(code, 4000), []byte{0x0b})
		return functions(slicesRepeat(body, size/(len(body)+4))...)
	}
	elements := cat([]byte{1, 0, 0x41, 0, 0x0b}, leb(size), make([]byte, size))
	var names []byte
	for i := range size / 8 {
		names = append(names, 4, byte('a'+i&15), byte('a'+i>>4&15), byte('a'+i>>8&15), byte('a'+i>>12), 2, 0)
	}
	cases := map[string][]byte{
		"loops":          loops(0x03, 0x40, 0x0b),
		"loops and bulk": loops(0x03, 0x40, 0x41, 0, 0x41, 0, 0x41, 0, 0xfc, 0x0b, 0, 0x0b),
		"bulk":           oneFunction(fill(0x41, 0, 0x41, 0, 0x41, 0, 0xfc, 0x0b, 0)...),
		"bulk only":      oneFunction(cat([]byte{0x00}, fill(0xfc, 0x0b, 0))...),
		"calls":          oneFunction(fill(0x10, 0)...),
		"blocks":         oneFunction(fill(0x02, 0x40, 0x0b)...),
		"functions":      functions(slicesRepeat([]byte{0, 0x10, 0, 0x0b}, size/6)...),
		"types":          wasm(section(secType, cat(leb(100_000), bytes.Repeat([]byte{0x60, 4, 0x7f, 0x7f, 0x7f, 0x7f, 1, 0x7f}, 100_000))...)),
		"exports":        wasm(section(secMemory, 1, 0, 1), section(secExport, cat(leb(100_000), names[:700_000])...)),
		"elements":       wasm(section(secType, 1, 0x60, 0, 0), section(secFunction, 1, 0), section(secTable, 1, 0x70, 0, 1), section(secElement, elements...), section(secCode, 1, 2, 0, 0x0b)),
		"globals":        wasm(section(secGlobal, cat(leb(size/5), bytes.Repeat([]byte{0x7f, 0, 0x41, 0, 0x0b}, size/5))...)),
		"data":           wasm(section(secData, cat(leb(size/2), bytes.Repeat([]byte{1, 0}, size/2))...)),
		"import thunks":  wasm(section(secType, cat([]byte{1, 0x60}, leb(100), bytes.Repeat([]byte{0x7f}, 100), []byte{0})...), section(secImport, cat(leb(10_000), make([]byte, 40_000))...), section(secExport, thunkExports(10_000)...)),
	}
	for name, module := range cases {
		t.Run(name, func(t *testing.T) {
			allocated, err := allocatedBy(module)
			t.Logf("%d bytes: %d KiB allocated, %v", len(module), allocated>>10, err)
			if err != nil && !errors.Is(err, meter.ErrCostly) {
				t.Fatal(err)
			}
			if allocated > 64<<20 {
				t.Errorf("got %d MiB allocated, want at most 64", allocated>>20)
			}
		})
	}
}

func thunkExports(n int) []byte {
	out := leb(uint64(n))
	for i := range n {
		out = append(out, 2, byte('a'+i&15), byte(i>>4&63), 0)
		out = append(out, leb(uint64(i))...)
	}
	return out
}

func allocatedBy(module []byte) (bytes uint64, err error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = meter.Rewrite(module, meter.Options{TableElements: math.MaxUint32})
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}
