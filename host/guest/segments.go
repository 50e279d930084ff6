package guest

import (
	"encoding/binary"
	"math"
	"slices"
)

// Section ids and opcodes of the binary format.
const (
	customSection                 = 0
	codeSection                   = 10
	dataSection, dataCountSection = 11, 12
	opI32Const, opEnd             = 0x41, 0x0b
)

// activeSegment is data that instantiation copies to a constant address.
type activeSegment struct {
	at      int64
	content []byte
}

// cutData returns a module without its data section, and the segments in their order. There are none unless all are active and have a constant
// address, and no instruction can refer to them. The module must come from meter.Rewrite, which has checked every length in it.
func cutData(wasm []byte) (without []byte, segments []activeSegment) {
	for r := (wasmReader{rest: wasm[8:]}); len(r.rest) > 0; {
		before := r.readSince(wasm)
		id, content := r.byte(), r.sized()
		switch id {
		case dataCountSection: // memory.init and data.drop need it
			return nil, nil
		case dataSection:
			return slices.Concat(before, r.rest), activeSegments(&wasmReader{rest: content})
		}
	}
	return nil, nil
}

func activeSegments(r *wasmReader) (segments []activeSegment) {
	for range r.u32() {
		if r.u32() != 0 || r.byte() != opI32Const {
			return nil
		}
		at := r.signed()
		if at < 0 || r.byte() != opEnd {
			return nil
		}
		segments = append(segments, activeSegment{at, r.sized()})
	}
	return segments
}

// wasmReader reads a module that may be malformed. After a failure, nothing is left to read.
type wasmReader struct {
	rest   []byte
	failed bool
}

func (r *wasmReader) next(n uint32) (b []byte) {
	if uint64(n) > uint64(len(r.rest)) {
		r.rest, r.failed = nil, true
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *wasmReader) byte() byte {
	if b := r.next(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *wasmReader) u32() uint32 {
	value, n := binary.Uvarint(r.rest)
	if n <= 0 || n > binary.MaxVarintLen32 || value > math.MaxUint32 {
		r.rest, r.failed = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return uint32(value)
}

func (r *wasmReader) sized() []byte { return r.next(r.u32()) }

// readSince returns what was read since before was the rest.
func (r *wasmReader) readSince(before []byte) []byte { return before[:len(before)-len(r.rest)] }

// signed is only for a module that the meter has checked.
func (r *wasmReader) signed() int64 {
	value, n := binary.Uvarint(r.rest)
	r.rest = r.rest[n:]
	unused := 64 - 7*n
	return int64(value<<unused) >> unused
}

// sizeWithoutCustomSections adds up the other sections of an unchecked module, as far as it is well-formed.
func sizeWithoutCustomSections(wasm []byte) (total int64) {
	for rest := wasm[min(8, len(wasm)):]; len(rest) > 0; {
		size, n := binary.Uvarint(rest[1:])
		if n <= 0 || size > uint64(len(rest)-1-n) {
			break
		}
		if rest[0] != customSection {
			total += int64(size)
		}
		rest = rest[1+n+int(size):]
	}
	return total
}
