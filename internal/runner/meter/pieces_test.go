package meter_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"parley/internal/testkit/tier"
)

// bulkModule exports fill and copy of three parameters, with a memory of 4 MiB.
func bulkModule() []byte {
	operands := []byte{0, 0x20, 0, 0x20, 1, 0x20, 2}
	return wasm(
		section(secType, 1, 0x60, 3, 0x7f, 0x7f, 0x7f, 0), section(secFunction, 2, 0, 0), section(secMemory, 1, 0, 64),
		section(secExport, vector(cat(sized([]byte("fill")...), []byte{0, 0}), cat(sized([]byte("copy")...), []byte{0, 1}))...),
		section(secCode, vector(sized(cat(operands, []byte{0xfc, 0x0b, 0, 0x0b})...), sized(cat(operands, []byte{0xfc, 0x0a, 0, 0, 0x0b})...))...),
	)
}

// TestLongFillsAndCopiesInPieces: they do what one instruction does, wherever source and target overlap, and trap before they write.
func TestLongFillsAndCopiesInPieces(t *testing.T) {
	tier.NoRace(t)
	const mib = 1 << 20
	pattern := make([]byte, 4*mib)
	for i := range pattern {
		pattern[i] = byte(i ^ i>>8 ^ i>>16)
	}
	for _, c := range []struct {
		name    string
		a, b, n uint64
		pieces  int
	}{
		{"fill", 5, 7, mib, 1},
		{"fill", 5, 7, mib + 1, 2},
		{"fill", 0, 7, 4 * mib, 4},
		{"fill", 1, 7, 4 * mib, 0},
		{"fill", 1<<32 - 1, 7, 2 * mib, 0},
		{"copy", 5, 17, 3*mib + 5, 4},
		{"copy", 17, 5, 3*mib + 5, 4},
		{"copy", 0, 2 * mib, 2 * mib, 2},
		{"copy", 2 * mib, 0, 2 * mib, 2},
		{"copy", 2 * mib, 1, 2*mib + 1, 0},
		{"copy", 1, 2 * mib, 2*mib + 1, 0},
	} {
		var memories [][]byte
		var failed []bool
		for _, prepare := range []func([]byte) ([]byte, error){plain, metered} {
			i := newPrepared(t, engines["compiler"](), bulkModule(), prepare)
			memory := i.module.Memory()
			memory.Write(0, pattern)
			if i.counter != nil {
				i.counter.Set(uint64(i.meter.Begin(0, 1, time.Time{})))
			}
			_, err := i.module.ExportedFunction(c.name).Call(context.Background(), c.a, c.b, c.n)
			content, _ := memory.Read(0, 4*mib)
			memories, failed = append(memories, content), append(failed, err != nil)
			if i.counter != nil && i.checkpoints < c.pieces {
				t.Errorf("%s %v: got %d checkpoints, want %d", c.name, c, i.checkpoints, c.pieces)
			}
		}
		if failed[0] != failed[1] || failed[0] != (c.pieces == 0) || !bytes.Equal(memories[0], memories[1]) {
			t.Errorf("%s(%d, %d, %d): got another memory, or traps %v", c.name, c.a, c.b, c.n, failed)
		}
	}
}
