package meter_test

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"

	"parley/internal/runner/meter"
)

// step is one instruction of a random program, and what it costs by the table.
type step struct {
	code   string
	units  int64
	length bool // on top of that, one unit for 16 of what is on top of the stack
}

// signature of a function or block.
type signature struct{ params, results string }

// routine is one function of a random program.
type routine struct {
	signature int
	leaf      bool   // neither calls nor loops
	locals    string // types, parameters included
	steps     []step
}

// program is a random module that is valid and ends: loops and calls use up a budget, and then it traps.
type program struct {
	*rand.Rand
	image
	endless bool // no budget

	current *routine
	labels  []string // what a branch carries, the innermost last
}

// image is the finished program, which can be encoded.
type image struct {
	signatures []signature
	routines   []routine
	pages      int
}

const (
	typeI32, typeI64, typeV128, typeRef = "\x7f", "\x7e", "\x7b", "\x70"

	imported = 2 // functions: env.host (i32) -> (i32) and env.quiet () -> ()
	tableLen = 8

	budget = "\x23\x00\x41\x01\x6b\x24\x00\x23\x00\x45\x04\x40\x00\x0b" // global 0 less 1; unreachable at 0
)

// units is the price of the row of the cost table that begins so.
func units(row string) int64 {
	for _, c := range meter.Costs() {
		if strings.HasPrefix(c.Name, row) {
			return int64(c.Units)
		}
	}
	panic("no price for " + row)
}

var (
	unitsMemory, unitsDivision = units("loads and stores"), units("integer division")
	unitsCall, unitsValue      = units("call, return_call"), units("each parameter")
	unitsBulk, unitsGrow       = units("memory.fill"), units("table.grow")
	unitsHost, unitsVector     = units("imported function"), units("SIMD")
	unitsVectorSlow            = units("SIMD shifts")
)

func newProgram(seed uint64) *program {
	p := &program{Rand: rand.New(rand.NewPCG(seed, 0)), image: image{pages: 1}}
	if p.IntN(8) == 0 {
		p.pages = 8
	}
	p.signatures = []signature{{"", ""}, {typeI32, typeI32}, {"", typeI32 + typeI64}}
	for range 5 {
		p.signatures = append(p.signatures, signature{p.types(), p.types()})
	}
	for i := range 4 + p.IntN(4) {
		s := p.IntN(len(p.signatures))
		if i == 0 {
			s = 2
		}
		p.routines = append(p.routines, routine{signature: s, leaf: i > 0 && p.IntN(3) == 0, locals: p.signatures[s].params + "\x7f\x7f\x7e\x7e\x7b\x70"})
	}
	for i := range p.routines {
		p.routine(i)
	}
	return p
}

// types are a few value types, seldom many.
func (p *program) types() string {
	n := p.IntN(4)
	if p.IntN(6) == 0 {
		n = 5 + p.IntN(20)
	}
	var b strings.Builder
	for range n {
		b.WriteString([]string{typeI32, typeI32, typeI64, typeV128, typeRef}[p.IntN(5)])
	}
	return b.String()
}

// routine writes a function.
func (p *program) routine(i int) {
	p.current = &p.routines[i]
	results := p.signatures[p.current.signature].results
	p.labels = []string{results}
	if p.current.leaf {
		for range 1 + p.IntN(5) {
			p.simple()
		}
		p.values(results, 2)
		return
	}
	p.guard()
	p.value(typeI32, 0)
	p.put(unitsCall+2*unitsValue, "\x10\x00") // the host's part is counted by the host
	p.put(0, "\x1a")
	if i == 0 && p.pages > 1 {
		p.bulk()
		p.bulk()
		p.bulk()
	}
	for range p.IntN(6) {
		p.statement(p.IntN(4))
	}
	p.values(results, 2)
}

// private reports whether a function is called directly only.
func (m *image) private(f int) bool {
	return f >= imported && f%2 == 0 && m.routines[f-imported].leaf
}

func (p *program) put(units int64, code string) {
	p.current.steps = append(p.current.steps, step{code: code, units: units})
}

func (p *program) guard() {
	if !p.endless {
		p.put(7, budget)
	}
}

// local is one of that type.
func (p *program) local(of string) string {
	var found []int
	for i := range len(p.current.locals) {
		if p.current.locals[i:i+1] == of {
			found = append(found, i)
		}
	}
	return string(leb(uint64(found[p.IntN(len(found))])))
}

// module encodes the program. The twin counts on its way, in a global, what each instruction costs.
func (m *image) module(twin bool) []byte {
	var types, functions, bodies [][]byte
	for _, s := range m.signatures {
		types = append(types, cat([]byte{0x60}, sized([]byte(s.params)...), sized([]byte(s.results)...)))
	}
	var all []byte // functions as elements
	for i, r := range m.routines {
		functions = append(functions, leb(uint64(r.signature)))
		bodies = append(bodies, sized(m.body(r, twin)...))
		if m.private(i + imported) {
			i = 1 - imported // env.quiet
		}
		all = append(all, byte(i+imported))
	}
	element := cat([]byte{0, 0x41, 0, 0x0b}, sized(slices.Concat([]byte{0, 1}, all[:min(len(all), tableLen-2)])...))
	mutable := func(t byte, init ...byte) []byte { return cat([]byte{t, 1}, init, []byte{0x0b}) }
	export := func(name string, kind, i byte) []byte { return cat(sized([]byte(name)...), []byte{kind, i}) }
	return wasm(
		section(secType, vector(types...)...),
		section(secImport, vector([]byte("\x03env\x04host\x00\x01"), []byte("\x03env\x05quiet\x00\x00"))...),
		section(secFunction, vector(functions...)...),
		section(secTable, 1, 0x70, 0, tableLen),
		section(secMemory, cat([]byte{1, 1}, leb(uint64(m.pages)), leb(uint64(m.pages+2)))...),
		section(secGlobal, vector(mutable(0x7f, 0x41, 0xc8, 1), mutable(0x7f, 0x41, 5), mutable(0x7e, 0x42, 7), mutable(0x7e, 0x42, 0))...),
		section(secExport, vector(export("run", 0, imported), export("g0", 3, 0), export("g1", 3, 1), export("g2", 3, 2), export("exact", 3, 3))...),
		section(secElement, vector(element, cat([]byte{3, 0}, sized(all...)))...), // the second one declares them
		section(secDataCount, 1),
		section(secCode, vector(bodies...)...),
		section(secData, vector(cat([]byte{1}, sized([]byte("some data of a passive segment")...)))...),
	)
}

func (m *image) body(r routine, twin bool) []byte {
	own := r.locals[len(m.signatures[r.signature].params):]
	out := leb(uint64(len(own) + 1))
	for i := range own {
		out = append(out, 1, own[i])
	}
	out = append(out, 1, 0x7f) // spare
	spare := string(leb(uint64(len(r.locals))))
	for _, s := range r.steps {
		if twin && s.units > 0 {
			out = append(out, "\x23\x03\x42"+string(sleb(s.units))+"\x7c\x24\x03"...)
		}
		if twin && s.length {
			out = append(out, "\x22"+spare+"\x23\x03\x20"+spare+"\xad\x42\x04\x88\x7c\x24\x03"...)
		}
		out = append(out, s.code...)
	}
	return append(out, 0x0b)
}

// sleb is n in signed LEB128.
func sleb(n int64) []byte {
	if n >= 0 && n < 1<<40 {
		b := binary.AppendUvarint(nil, uint64(n))
		if b[len(b)-1]&0x40 != 0 {
			b[len(b)-1] |= 0x80
			b = append(b, 0)
		}
		return b
	}
	return []byte{0x7f} // -1
}
