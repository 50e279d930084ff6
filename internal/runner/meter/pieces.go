package meter

// Long memory fills and copies are split into pieces, each charged separately, by functions appended to the module. A single instruction
// cannot be interrupted, and pages that it touches first may take a hundred times as long as the rest.

// pieceSize is how many bytes one instruction fills or copies. Shorter operations stay inline.
const pieceSize = 1 << 16

// Code of instructions on memory, immediates included.
const (
	memoryCopy = "\xfc\x0a\x00\x00"
	memoryFill = "\xfc\x0b\x00"
)

// piece describes the helper function for one of the two instructions. Each takes the three operands; n is the length.
type piece struct {
	instruction string
	addresses   []byte // the operands that are addresses
}

var pieces = map[uint8]piece{
	miscCopy: {memoryCopy, []byte{0, 1}},
	miscFill: {memoryFill, []byte{0}},
}

// inPieces are the instructions that have helper functions, in the order of those functions.
var inPieces = []uint8{miscCopy, miscFill}

// Snippets of the functions: operands are locals 0 to 2.
const (
	operands   = "\x20\x00\x20\x01\x20\x02"
	pieceConst = "\x41\x80\x80\x04" // i32.const pieceSize
	shorter    = "\x20\x02" + pieceConst + "\x6b\x21\x02"
	untilLast  = "\x20\x02" + pieceConst + "\x4b\x0d\x00\x0b" // br_if 0 (n > pieceSize), end
)

// encodePieces writes the body of the function for an instruction.
func (e *encoder) encodePieces(code uint8) {
	p := pieces[code]
	price := classBulk.units() + pieceSize>>bulkShift
	e.add(0) // locals
	e.charge(classCall.units() + price)
	for _, a := range p.addresses { // an out-of-bounds access must trap before anything is written
		e.add(opLocalGet, a, opI64ExtendI32)
		e.code("\x20\x02\xad\x7c\x3f\x00\xad\x42\x10\x86\x56\x04\x40" + operands + p.instruction + "\x0b") // if (a + n > memory.size << 16)
	}
	if code == miscCopy { // copy upwards if the source is above the destination, so that no piece overwrites a later one's source
		e.code("\x20\x00\x20\x01\x4d\x04\x40\x03\x40")
		e.charge(price)
		e.code("\x20\x00\x20\x01" + pieceConst + p.instruction)
		e.code("\x20\x00" + pieceConst + "\x6a\x21\x00\x20\x01" + pieceConst + "\x6a\x21\x01" + shorter + untilLast + "\x05")
	}
	e.code("\x03\x40")
	e.charge(price)
	e.code(shorter + "\x20\x00\x20\x02\x6a\x20\x01")
	if code == miscCopy {
		e.code("\x20\x02\x6a")
	}
	e.code(pieceConst + p.instruction + untilLast)
	if code == miscCopy {
		e.add(opEnd)
	}
	e.code(operands + p.instruction)
	e.add(opEnd)
}

// encodeLong writes a bulk instruction that calls its helper function if the length exceeds one piece.
func (e *encoder) encodeLong(i instruction, spare uint32) {
	e.copyTo(i.start)
	e.add(opLocalTee)
	e.u32(spare)
	e.add(opLocalGet)
	e.u32(spare)
	e.code(pieceConst + "\x4b\x04") // if (n > pieceSize)
	e.s64(int64(e.checkpointType() + 1))
	e.add(opCall)
	e.u32(e.piecesOf[i.code])
	e.add(opElse)
	e.chargeLength(spare, noLimit)
	e.copyTo(e.d.pos)
	e.add(opEnd)
}
