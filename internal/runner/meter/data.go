package meter

import (
	"cmp"
	"slices"
)

// longestGap is the most zeroes that are inserted to merge two data segments. Go's linker omits every run of 8 zeroes, so a small Go module has
// 27,000 segments. Placing one takes as long as copying hundreds of bytes, which was half the cost of an instance.
const longestGap = 32

// maxDetached bounds the memory that a module of many tiny passive segments takes. Further ones stay in the module.
const maxDetached = 64

// segment is a data segment with a constant address.
type segment struct {
	at      uint64
	content span
}

func (s *segment) end() uint64 { return s.at + uint64(s.content.end-s.content.start) }

// readSegment reads a data segment. ok is false if its address is not a constant.
func readSegment(d *declarations) (s segment, ok bool) {
	if d.u32() != 0 || d.byte() != opI32Const {
		return segment{}, false
	}
	at := uint64(uint32(d.signed(32)))
	if d.byte() != opEnd {
		return segment{}, false
	}
	size := int(d.u32())
	s = segment{at, span{d.pos, d.pos + size}}
	d.skip(size)
	return s, d.err == nil
}

// separateSegments returns the data segments sorted by address, or nil if they must stay as they are. They can be sorted and merged if none
// overlap, no instruction refers to them by index, and the memory is private to this module and so starts zeroed.
func separateSegments(d *declarations) []segment {
	if d.dataCount >= 0 || len(d.memories) != 1 || d.memories[0].Imported || d.importedTables > 0 {
		return nil
	}
	all := make([]segment, d.u32())
	for i := range all {
		var ok bool
		if all[i], ok = readSegment(d); !ok {
			return nil
		}
	}
	slices.SortFunc(all, func(a, b segment) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(all); i++ {
		if all[i].at < all[i-1].end() {
			return nil
		}
	}
	return all
}

// encodeData writes the data section with as few segments as it needs.
func (e *encoder) encodeData() {
	if e.d.options.DetachPassiveData && e.d.dataCount >= 0 { // without a data count, no instruction can read a segment
		e.detachPassiveData()
		return
	}
	all := separateSegments(&e.d.declarations)
	if all == nil {
		e.copyTo(e.d.end)
		return
	}
	var joined [][]segment
	first := 0
	for i := range all {
		if i+1 == len(all) || all[i+1].at-all[i].end() > longestGap {
			joined = append(joined, all[first:i+1])
			first = i + 1
		}
	}
	e.u32(uint32(len(joined)))
	for _, parts := range joined {
		e.encodeSegment(parts)
	}
	e.mark = e.d.end
}

// detachPassiveData copies the data section without the content of its passive segments.
func (e *encoder) detachPassiveData() {
	const passive, withMemoryIndex = 1, 2
	e.passiveData = map[int][]byte{}
	e.d.rewrite = nil // offsets are copied as they are
	for i := range int(e.d.u32()) {
		flags := e.d.u32()
		if flags == withMemoryIndex {
			e.d.u32()
		}
		if flags != passive {
			e.d.constant(e.d.globals)
		}
		start := e.d.pos
		size := int(e.d.u32())
		e.d.skip(size)
		if flags == passive && size > 0 && len(e.passiveData) < maxDetached {
			e.passiveData[i] = slices.Clone(e.source[e.d.pos-size : e.d.pos])
			e.replace(start, e.d.pos, 0)
		}
	}
	e.copyTo(e.d.end)
}

// encodeSegment writes one segment with the data of several.
func (e *encoder) encodeSegment(parts []segment) {
	at, size := parts[0].at, parts[len(parts)-1].end()-parts[0].at
	e.out = slices.Grow(e.out, int(size)+16)
	e.add(0, opI32Const)
	e.s64(int64(int32(at)))
	e.add(opEnd)
	e.u32(uint32(size))
	for _, p := range parts {
		e.out = append(e.out, make([]byte, p.at-at)...)
		e.out = append(e.out, e.source[p.content.start:p.content.end]...)
		at = p.end()
	}
}
