package meter_test

import (
	"bytes"

	"parley/internal/runner/meter"
)

// Sections of a module with one function () -> () that does nothing.
var (
	voidType  = section(secType, 1, 0x60, 0, 0)
	oneFunc   = section(secFunction, 1, 0)
	emptyBody = section(secCode, 1, 2, 0, 0x0b)
)

// refusals are modules that the meter refuses, and what it says of them.
var refusals = []struct {
	name   string
	module []byte
	kind   error
	in     string // section
	offset int    // -1: not looked at
	reason string // part of it
}{
	{"nothing", nil, meter.ErrMalformed, "header", 0, "not a WebAssembly"},
	{"another version", []byte("\x00asm\x02\x00\x00\x00"), meter.ErrMalformed, "header", 0, "not a WebAssembly"},
	{"2^32-1 imports in 24 bytes", importsKiller, meter.ErrMalformed, "import", 19, "4294967295 imports do not fit"},
	{"2^32-1 locals in 32 bytes", localsKiller, meter.ErrTooLarge, "code", 23, "4294967295 locals"},
	{"2^32-1 types", wasm(section(secType, 0xff, 0xff, 0xff, 0xff, 0x0f)), meter.ErrMalformed, "type", 10, "types do not fit"},
	{"2^32-1 functions", wasm(voidType, section(secFunction, 0xff, 0xff, 0xff, 0xff, 0x0f)), meter.ErrMalformed, "function", -1, "do not fit"},
	{"2^32-1 exports", wasm(section(secExport, 0xff, 0xff, 0xff, 0xff, 0x0f)), meter.ErrMalformed, "export", -1, "do not fit"},
	{"2^32-1 element segments", wasm(section(secElement, 0xff, 0xff, 0xff, 0xff, 0x0f)), meter.ErrMalformed, "element", -1, "do not fit"},
	{"2^32-1 data segments", wasm(section(secData, 0xff, 0xff, 0xff, 0xff, 0x0f)), meter.ErrMalformed, "data", -1, "do not fit"},
	{"2^32-1 labels", oneFunction(0x41, 0, 0x0e, 0xff, 0xff, 0xff, 0xff, 0x0f, 0), meter.ErrMalformed, "code", -1, "labels do not fit"},
	{"section longer than the file", wasm([]byte{secType, 5, 0}), meter.ErrMalformed, "header", 9, "do not fit"},
	{"section longer than its content", wasm(section(secType, 0, 0)), meter.ErrMalformed, "type", 11, "1 bytes too many"},
	{"section shorter than its content", wasm(section(secType, 1, 0x60, 0)), meter.ErrMalformed, "type", 10, "do not fit"},
	{"body longer than its code", wasm(voidType, oneFunc, section(secCode, 1, 3, 0, 0x0b, 0x0b)), meter.ErrMalformed, "code", -1, "after the end"},
	{"body without end", wasm(voidType, oneFunc, section(secCode, 1, 2, 0, 0x01)), meter.ErrMalformed, "code", -1, "unexpected end"},
	{"section twice", wasm(voidType, voidType), meter.ErrMalformed, "header", 14, "type section twice or out of order"},
	{"sections out of order", wasm(section(secMemory, 1, 0, 1), voidType), meter.ErrMalformed, "header", -1, "out of order"},
	{"tag section", wasm(section(13, 0)), meter.ErrUnsupported, "header", 8, "section number 13"},
	{"custom section with a name that is not UTF-8", wasm(section(secCustom, 1, 0xff)), meter.ErrMalformed, "custom", 10, "UTF-8"},
	{"functions without code", wasm(voidType, oneFunc), meter.ErrMalformed, "header", -1, "without a code section"},
	{"more bodies than functions", wasm(voidType, emptyBody), meter.ErrMalformed, "code", -1, "1 bodies for 0"},
	{"data count without data", wasm(section(secDataCount, 1)), meter.ErrMalformed, "header", -1, "without a data section"},
	{"data count that is wrong", wasm(section(secDataCount, 1), section(secData, 0)), meter.ErrMalformed, "data", -1, "data count of 1"},

	{"index longer than 32 bits", oneFunction(0x10, 0x80, 0x80, 0x80, 0x80, 0x10), meter.ErrMalformed, "code", -1, "too long or too large"},
	{"constant longer than 32 bits", oneFunction(0x41, 0x80, 0x80, 0x80, 0x80, 0x70), meter.ErrMalformed, "code", -1, "too long or too large"},

	{"struct type", wasm(section(secType, 1, 0x5f, 0, 0)), meter.ErrUnsupported, "type", 11, "type form 0x5f"},
	{"typed reference as parameter", wasm(section(secType, 1, 0x60, 1, 0x63, 0)), meter.ErrUnsupported, "type", -1, "value type 0x63"},
	{"shared memory", wasm(section(secMemory, 1, 3, 1, 1)), meter.ErrUnsupported, "memory", 11, "shared"},
	{"64-bit memory", wasm(section(secMemory, 1, 4, 1)), meter.ErrUnsupported, "memory", 11, "64-bit"},
	{"two memories", wasm(section(secMemory, 2, 0, 1, 0, 1)), meter.ErrUnsupported, "memory", -1, "more than one memory"},
	{"memory beyond 4 GiB", wasm(section(secMemory, cat([]byte{1, 0}, leb(65_537))...)), meter.ErrMalformed, "memory", -1, "65537"},
	{"element flags 8", wasm(section(secElement, 1, 8, 0)), meter.ErrUnsupported, "element", 11, "flags 8"},
	{"atomics", oneFunction(0xfe, 0x03, 0), meter.ErrUnsupported, "code", -1, "opcode fe"},
	{"exceptions", oneFunction(0x08, 0), meter.ErrUnsupported, "code", -1, "opcode 08"},
	{"call_ref", oneFunction(0x14, 0), meter.ErrUnsupported, "code", -1, "opcode 14"},
	{"garbage collection", oneFunction(0xfb, 0, 0), meter.ErrUnsupported, "code", -1, "opcode fb"},
	{"relaxed SIMD", oneFunction(0xfd, 0x80, 0x02), meter.ErrUnsupported, "code", -1, "SIMD opcode 0x100"},
	{"SIMD number that was never assigned", oneFunction(0xfd, 0x9a, 0x01), meter.ErrUnsupported, "code", -1, "opcode fd 9a 01"},
	{"bulk number that was never assigned", oneFunction(0xfc, 0x12), meter.ErrUnsupported, "code", -1, "opcode fc 12"},
	{"SIMD opcode in a longer form", oneFunction(0xfd, 0x8c, 0x00), meter.ErrUnsupported, "code", -1, "SIMD opcode 0xc in 2 bytes"},
	{"memory index in a load", oneFunction(0x41, 0, 0x28, 0x42, 0, 0, 0x1a), meter.ErrUnsupported, "code", -1, "memory index"},
	{"block in a constant", wasm(section(secGlobal, 1, 0x7f, 0, 0x02, 0x40, 0x0b)), meter.ErrUnsupported, "global", -1, "opcode 0x2 in a constant"},

	{"reserved import module", wasm(voidType, section(secImport, 1, 4, '_', '_', 'r', 't', 1, 'x', 0, 0)), meter.ErrReserved, "import", -1, `"__rt"`},
	{"reserved import module with suffix", wasm(voidType, section(secImport, 1, 5, '_', '_', 'r', 't', '.', 1, 'x', 0, 0)), meter.ErrReserved, "import", -1, `"__rt."`},
	{"reserved export", wasm(section(secMemory, 1, 0, 1), section(secExport, cat([]byte{1}, sized([]byte(meter.CounterExport)...), []byte{2, 0})...)), meter.ErrReserved, "export", 16, meter.CounterExport},

	{"unknown type of an import", wasm(voidType, section(secImport, 1, 0, 0, 0, 1)), meter.ErrIndex, "import", -1, "type 1 of 1"},
	{"unknown type of a function", wasm(voidType, section(secFunction, 1, 1)), meter.ErrIndex, "function", -1, "type 1 of 1"},
	{"unknown type of a block", oneFunction(0x02, 1, 0x0b), meter.ErrIndex, "code", -1, "block type 1 of 1"},
	{"unknown type of an indirect call", oneFunction(0x41, 0, 0x11, 1, 0), meter.ErrIndex, "code", -1, "type 1 of 1"},
	{"counter read", oneFunction(0x23, 1, 0x1a), meter.ErrIndex, "code", -1, "global 1 of 1"},
	{"counter set", oneFunction(0x42, 0, 0x24, 1), meter.ErrIndex, "code", -1, "global 1 of 1"},
	{"counter in a constant", wasm(section(secGlobal, 1, 0x7e, 0, 0x23, 0, 0x0b)), meter.ErrIndex, "global", -1, "global 0 of 0"},
	{"counter exported", wasm(section(secExport, 1, 1, 'x', 3, 0)), meter.ErrIndex, "export", -1, "global 0 of 0"},
	{"checkpoint called", oneFunction(0x10, 1), meter.ErrIndex, "code", -1, "function 1 of 1"},
	{"checkpoint called in tail position", oneFunction(0x12, 1), meter.ErrIndex, "code", -1, "function 1 of 1"},
	{"checkpoint as value", oneFunction(0xd2, 1, 0x1a), meter.ErrIndex, "code", -1, "function 1 of 1"},
	{"checkpoint exported", wasm(voidType, oneFunc, section(secExport, 1, 1, 'x', 0, 1), emptyBody), meter.ErrIndex, "export", -1, "function 1 of 1"},
	{"start function with a parameter", wasm(section(secType, 1, 0x60, 1, 0x7f, 0), oneFunc, section(secStart, 0), emptyBody), meter.ErrMalformed, "start", -1, "(i32) -> ()"},
	{"start function as a value", wasm(voidType, oneFunc, section(secStart, 0), section(secCode, 1, 5, 0, 0xd2, 0, 0x1a, 0x0b)), meter.ErrIndex, "code", -1, "not declared"},
	{"checkpoint as start", wasm(voidType, oneFunc, section(secStart, 1), emptyBody), meter.ErrIndex, "start", -1, "function 1 of 1"},
	{"checkpoint as element", wasm(voidType, oneFunc, section(secTable, 1, 0x70, 0, 1), section(secElement, 1, 0, 0x41, 0, 0x0b, 1, 1), emptyBody), meter.ErrIndex, "element", -1, "function 1 of 1"},
	{"spare local", oneFunction(0x20, 0, 0x1a), meter.ErrIndex, "code", -1, "local 0 of 0"},
	{"label beyond the function", oneFunction(0x0c, 1), meter.ErrIndex, "code", -1, "label 1 of 1"},
	{"unknown element segment", oneFunction(0xfc, 0x0d, 0), meter.ErrIndex, "code", -1, "element segment 0 of 0"},
	{"data segment without data count", oneFunction(0xfc, 0x09, 0), meter.ErrMalformed, "code", -1, "without a data count"},
	{"unknown table", oneFunction(0x41, 0, 0x25, 1, 0x1a), meter.ErrIndex, "code", -1, "table 1 of 1"},
	{"load without memory", wasm(voidType, oneFunc, section(secCode, 1, 7, 0, 0x41, 0, 0x28, 0, 0, 0x0b)), meter.ErrIndex, "code", -1, "memory 0 of 0"},
	{"else without if", oneFunction(0x05), meter.ErrMalformed, "code", -1, "else without if"},
	{"second else", oneFunction(0x41, 0, 0x04, 0x40, 0x05, 0x05, 0x0b), meter.ErrMalformed, "code", -1, "else without if"},

	{"too many locals", functions(cat([]byte{1}, leb(50_001), []byte{0x7f, 0x0b})), meter.ErrTooLarge, "code", -1, "50001 locals"},
	{"too many locals in several groups", functions(cat([]byte{2}, leb(50_000), []byte{0x7f, 1, 0x7e, 0x0b})), meter.ErrTooLarge, "code", -1, "50001 locals"},
	{"too many locals of all functions", functions(slicesRepeat(cat([]byte{1}, leb(50_000), []byte{0x7f, 0x0b}), 101)...), meter.ErrTooLarge, "code", -1, "5000000 in a module"},
	{"too many parameters", wasm(section(secType, cat([]byte{1, 0x60}, leb(1001), bytes.Repeat([]byte{0x7f}, 1001), []byte{0})...)), meter.ErrTooLarge, "type", -1, "1001 parameters"},
	{"too large a table", wasm(section(secTable, cat([]byte{1, 0x70, 0}, leb(1<<20+1))...)), meter.ErrTooLarge, "table", -1, "1048577 table elements"},
	{"too large tables together", wasm(section(secTable, cat([]byte{2, 0x70, 0}, leb(1<<19), []byte{0x70, 0}, leb(1<<19+1))...)), meter.ErrTooLarge, "table", -1, "1048577 table elements"},
	{"too deep blocks", oneFunction(cat(bytes.Repeat([]byte{0x02, 0x40}, 50_000), bytes.Repeat([]byte{0x0b}, 50_000))...), meter.ErrTooLarge, "code", -1, "nested deeper"},
	{"too long a body", oneFunction(bytes.Repeat([]byte{0x01}, 7_654_321)...), meter.ErrTooLarge, "code", -1, "7654323 bytes"},
}
