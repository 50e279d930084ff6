package meter

import "math"

// encoder writes the rewritten module: it copies the original and replaces or adds what has to change. For that it reads the
// sections a second time through the decoder, which tells it where the indices are.
type encoder struct {
	layout
	writer
	checks int
	body   body

	pieces   []uint8          // instructions that are executed in pieces; see pieces.go
	piecesOf map[uint8]uint32 // the helper function of each

	passiveData map[int][]byte
}

func newEncoder(d *decoder) *encoder {
	e := &encoder{
		layout:   layout{d: d, thunkOf: make([]uint32, d.importedFuncs)},
		writer:   writer{source: d.b},
		piecesOf: map[uint8]uint32{},
	}
	for f := range d.importedFuncs {
		if d.reachable(f) {
			e.thunkOf[f] = uint32(len(d.funcs) + 1 + len(e.thunks))
			e.thunks = append(e.thunks, uint32(f))
		}
	}
	for _, code := range inPieces {
		if d.long[code] {
			e.piecesOf[code] = uint32(len(d.funcs) + 1 + len(e.thunks) + len(e.pieces))
			e.pieces = append(e.pieces, code)
		}
	}
	return e
}

func (e *encoder) encode() []byte {
	kept := e.d.names.end - e.d.names.start // other custom sections are dropped, and can be large
	for _, s := range e.d.spans {
		kept += s.end - s.start
	}
	e.out = make([]byte, 0, kept+e.d.inserts+64*len(e.thunks)+12*len(e.d.values)+1024)
	e.out = append(e.out, e.d.b[:8]...)
	e.d.locals = 0
	for _, id := range sectionOrder {
		e.encodeSection(id)
	}
	e.d.rewrite = nil
	if !e.d.options.DropNames {
		e.encodeNames()
	}
	return e.out
}

func (e *encoder) encodeSection(id int) {
	s := e.d.spans[id]
	switch id {
	case secType, secImport, secGlobal, secExport: // always something to add
	case secStart: // it becomes an export instead
		return
	case secFunction, secCode:
		if !s.present() && len(e.thunks) == 0 {
			return
		}
	default:
		if !s.present() {
			return
		}
	}
	e.d.pos, e.d.end, e.mark = s.start, s.end, s.start
	e.d.rewrite = e
	e.out = append(e.out, byte(id))
	e.sized(func() { e.encodeContent(id) })
}

func (e *encoder) encodeContent(id int) {
	switch id {
	case secType:
		if len(e.pieces) == 0 {
			e.vector(1)
			e.add(0x60, 0, 0)
			return
		}
		e.vector(2)
		e.add(0x60, 0, 0, 0x60, 3, byte(I32), byte(I32), byte(I32), 0)
	case secImport:
		e.vector(1)
		e.string(CheckpointModule)
		e.string(CheckpointName)
		e.add(byte(Func))
		e.u32(e.checkpointType())
	case secFunction:
		e.vector(len(e.thunks) + len(e.pieces))
		for _, f := range e.thunks {
			e.u32(e.d.funcs[f])
		}
		for range e.pieces {
			e.u32(e.checkpointType() + 1)
		}
	case secTable:
		e.encodeTables()
	case secGlobal:
		e.encodeGlobals()
	case secExport:
		e.encodeExports()
	case secElement:
		e.d.readElements()
		e.copyTo(e.d.end)
	case secCode:
		e.encodeCode()
	case secData:
		e.encodeData()
	default:
		e.copyTo(e.d.end)
	}
}

// begin writes a vector's count, increased by more, and leaves the decoder at its first element.
func (e *encoder) begin(more int) int {
	n := 0
	if e.d.left() > 0 {
		n = int(e.d.u32())
	}
	e.u32(uint32(n + more))
	e.mark = e.d.pos
	return n
}

// vector copies a vector that gets more elements, which the caller adds.
func (e *encoder) vector(more int) {
	e.begin(more)
	e.copyTo(e.d.end)
}

// encodeTables writes the module's own tables with a maximum that keeps all of them together within the limit.
func (e *encoder) encodeTables() {
	own := e.d.tables[e.d.importedTables:]
	e.u32(uint32(len(own)))
	for i, t := range own {
		most := e.d.mostElements(e.d.importedTables + i)
		e.add(byte(t.elem))
		if t.hasMax || most != math.MaxUint32 {
			e.add(1)
			e.u32(t.min)
			e.u32(most)
		} else {
			e.add(0)
			e.u32(t.min)
		}
	}
}

func (e *encoder) encodeGlobals() {
	for range e.begin(1 + len(e.d.values)) {
		e.d.globalType()
		e.d.constant(e.d.globals)
	}
	e.copyTo(e.d.end)
	e.add(byte(I64), 1, opI64Const, 0, opEnd)
	for _, f := range e.d.values {
		e.add(byte(FuncRef), 0, opRefFunc)
		e.u32(e.referenceIndex(f))
		e.add(opEnd)
	}
}

func (e *encoder) encodeExports() {
	more := 1
	if e.d.start >= 0 {
		more++
	}
	for range e.begin(more) {
		e.d.skip(int(e.d.u32()))
		if Kind(e.d.byte()) == Func {
			e.d.reference()
		} else {
			e.d.u32()
		}
	}
	e.copyTo(e.d.end)
	e.string(CounterExport)
	e.add(byte(Global))
	e.u32(e.counter())
	if f := e.d.start; f >= 0 {
		e.string(StartExport)
		e.add(byte(Func))
		e.u32(e.referenceIndex(uint32(f)))
	}
}
