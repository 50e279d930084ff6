package meter

// instruction is one decoded instruction.
type instruction struct {
	opcode
	prefix uint8  // opMisc, opVector or 0
	code   uint8  // opcode, after the prefix where there is one
	start  int    // position of the opcode
	at     int    // position of the immediates
	index  uint32 // of the function, type, table, local, global or (the last) label that it names; of i32.const, its value

	params, results int // of a block
}

// scope is what the indices of instructions refer to besides the module: the function they are in.
type scope struct {
	locals uint32
	depth  int // number of blocks open, the function's own included
}

// instructions reads the instructions of function bodies, and checks them against what the module declares.
type instructions struct {
	declarations
	labels []uint32  // of the last br_table
	long   [256]bool // opMisc instructions that occur and are executed in pieces
}

// instruction reads the next instruction and checks every index in it.
func (d *instructions) instruction(s scope) instruction {
	i := instruction{start: d.pos}
	i.code = d.byte()
	switch i.code {
	case opMisc:
		code := d.u32()
		i.prefix, i.code = opMisc, uint8(code)
		if code < 256 {
			i.opcode = miscOps[code]
		}
	case opVector:
		i.prefix, i.code = opVector, d.vectorOpcode()
		i.opcode = vectorOps[i.code]
	default:
		i.opcode = plainOps[i.code]
	}
	i.at = d.pos
	switch {
	case d.err != nil:
	case i.imm == immUnknown:
		d.fail(ErrUnsupported, i.start, "opcode % x", d.b[i.start:d.pos])
	case i.imm != immNone:
		d.immediates(&i, s)
	}
	return i
}

func (d *instructions) immediates(i *instruction, s scope) {
	switch i.imm {
	case immLocal:
		i.index = d.index(int(s.locals), "local")
	case immGlobal:
		i.index = d.index(d.globals, "global")
	case immI32:
		i.index = uint32(d.signed(32))
	case immI64:
		d.signed(64)
	case immAccess, immAccessLn:
		d.access(i.imm == immAccessLn)
	case immLabel:
		i.index = d.index(s.depth, "label")
	case immLabels:
		d.labels = d.labels[:0]
		for n := d.count(1, noLimit, "labels"); n >= 0 && d.err == nil; n-- { // one more: the default
			i.index = d.index(s.depth, "label")
			d.labels = append(d.labels, i.index)
		}
	case immFunc:
		i.index = d.index(len(d.funcs), "function")
	case immFuncRef:
		i.index = d.value()
	case immBlock:
		i.params, i.results = d.blockType()
	case immFour:
		d.skip(4)
	case immEight:
		d.skip(8)
	case immSixteen:
		d.skip(16)
	case immShuffle:
		for range 16 {
			d.lane(32)
		}
	case immLane:
		d.lane(lanes(i.code))
	default:
		d.rareImmediates(i)
	}
}

func (d *instructions) rareImmediates(i *instruction) {
	switch i.imm {
	case immIndirect:
		i.index = d.index(len(d.types), "type")
		d.index(len(d.tables), "table")
	case immTypes:
		if n := d.byte(); n != 1 && d.err == nil {
			d.fail(ErrUnsupported, i.at, "select with %d types", n)
		}
		d.valueType()
	case immTable:
		i.index = d.index(len(d.tables), "table")
	case immMemory:
		d.memoryIndex()
	case immHeap:
		d.refType()
	case immMemInit:
		d.dataIndex()
		d.memoryIndex()
	case immData:
		d.dataIndex()
	case immTwoMem:
		d.memoryIndex()
		d.memoryIndex()
	case immTableInit:
		d.index(d.elements, "element segment")
		d.index(len(d.tables), "table")
	case immElem:
		d.index(d.elements, "element segment")
	case immTwoTables:
		d.index(len(d.tables), "table")
		d.index(len(d.tables), "table")
	}
}

// access reads the immediates of a load or store. The runtime checks the alignment, whose limit depends on the width.
func (d *instructions) access(lane bool) {
	start := d.pos
	if align := d.u32(); d.err == nil && align > 31 {
		d.fail(ErrUnsupported, start, "alignment 2^%d, or a memory index", align)
	}
	d.u32()
	if lane {
		d.lane(16)
	}
	d.hasMemory(start)
}

func (d *instructions) memoryIndex() {
	d.zero("memory index")
	d.hasMemory(d.pos)
}

func (d *instructions) hasMemory(pos int) {
	if d.err == nil && len(d.memories) == 0 {
		d.fail(ErrIndex, pos, "memory 0 of 0")
	}
}

func (d *instructions) dataIndex() {
	if d.dataCount < 0 {
		d.fail(ErrMalformed, d.pos, "data segment used without a data count section")
		return
	}
	d.index(d.dataCount, "data segment")
}

// blockType reads 0x40, a value type or the index of a type, and returns the numbers of parameters and results.
func (d *instructions) blockType() (params, results int) {
	if d.left() > 0 && d.b[d.pos] == 0x40 {
		d.pos++
		return 0, 0
	}
	if d.left() > 0 && ValueType(d.b[d.pos]).String() != "?" {
		d.pos++
		return 0, 1
	}
	start := d.pos
	t := d.signed(33)
	if d.err == nil && (t < 0 || t >= int64(len(d.types))) {
		d.fail(ErrIndex, start, "block type %d of %d", t, len(d.types))
	}
	if d.err != nil {
		return 0, 0
	}
	return len(d.types[t].Params), len(d.types[t].Results)
}

func (d *instructions) lane(n byte) {
	if l := d.byte(); d.err == nil && l >= n {
		d.fail(ErrIndex, d.pos-1, "lane %d of %d", l, n)
	}
}

// lanes is the number of lanes of an extract_lane or replace_lane instruction.
func lanes(code uint8) byte {
	switch {
	case code <= 0x17:
		return 16 // i8x16
	case code <= 0x1a:
		return 8 // i16x8
	case code <= 0x1c, code == 0x1f, code == 0x20:
		return 4 // i32x4, f32x4
	default:
		return 2 // i64x2, f64x2
	}
}
