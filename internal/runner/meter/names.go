package meter

import (
	"fmt"
	"math"
	"strconv"
)

const functionNames = 1 // number of the subsection

// encodeNames rewrites the function names, for readable traps. As the specification requires, a malformed name section is
// ignored.
func (e *encoder) encodeNames() {
	s := e.d.names
	if !s.present() {
		return
	}
	r := reader{b: e.d.b, pos: s.start, end: s.end}
	for r.err == nil && r.left() > 0 {
		id := r.byte()
		size := r.count(1, math.MaxUint32, "")
		list := reader{b: r.b, pos: r.pos, end: r.pos + size}
		r.pos += size
		if id != functionNames || r.err != nil {
			continue
		}
		if e.validNames(list) {
			e.add(secCustom)
			e.sized(func() {
				e.string("name")
				e.add(functionNames)
				e.sized(func() { e.encodeNameMap(list) })
			})
		}
		return
	}
}

func (e *encoder) validNames(r reader) bool {
	next := uint32(0)
	for range r.count(2, math.MaxUint32, "") {
		f := r.u32()
		if f < next || int64(f) >= int64(len(e.d.funcs)) {
			return false
		}
		next = f + 1
		r.name()
	}
	return r.err == nil && r.left() == 0
}

func (e *encoder) encodeNameMap(r reader) {
	n := r.u32()
	e.u32(n)
	for range n {
		e.u32(e.callIndex(r.u32()))
		start := r.pos
		size := int(r.u32())
		r.pos += size
		e.out = append(e.out, e.d.b[start:r.pos]...)
	}
}

// functionName formats function f for errors: its index and, if it has one, its name.
func (d *decoder) functionName(f int) string {
	r := reader{b: d.b, pos: d.names.start, end: d.names.end}
	for r.err == nil && r.left() > 0 {
		id := r.byte()
		size := r.count(1, math.MaxUint32, "")
		if id != functionNames {
			r.pos += size
			continue
		}
		for range r.count(2, math.MaxUint32, "") {
			if i, name := r.u32(), r.name(); r.err == nil && int64(i) == int64(f) {
				return fmt.Sprintf("%d (%s)", f, strconv.QuoteToGraphic(name[:min(len(name), maxShownName)]))
			}
		}
		break
	}
	return strconv.Itoa(f)
}

// maxShownName is how much of a function's name an error shows.
const maxShownName = 200
