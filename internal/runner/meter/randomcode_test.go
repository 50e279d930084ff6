package meter_test

import "strings"

// The code of random programs. Every function here leaves the stack as it says, with valid types.

// values pushes a value of each type.
func (p *program) values(types string, depth int) {
	for i := range len(types) {
		p.value(types[i:i+1], depth)
	}
}

// consume takes values from the stack, into locals or nowhere.
func (p *program) consume(types string) {
	for i := len(types) - 1; i >= 0; i-- {
		if p.IntN(2) == 0 {
			p.put(0, "\x1a")
		} else {
			p.put(1, "\x21"+p.local(types[i:i+1]))
		}
	}
}

// condition is often known in advance: then little is paid for that does not run, and what is not paid for shows.
func (p *program) condition() {
	if p.IntN(2) == 0 {
		p.value(typeI32, 1)
	} else {
		p.number(p.IntN(2))
	}
}

func (p *program) number(n int) { p.put(1, "\x41"+string(sleb(int64(n)))) }

// masked is an i32 of 0 to mask.
func (p *program) masked(mask, depth int) {
	p.value(typeI32, depth)
	p.number(mask)
	p.put(1, "\x71")
}

// way is how a value can be made: operands and the instruction on them.
type way struct {
	operands string
	units    int64
	code     string
}

var ways32 = []way{
	{typeI32 + typeI32, 1, "\x6a"},
	{typeI32 + typeI32, 1, "\x6c"},
	{typeI32 + typeI32, 1, "\x73"},
	{typeI32 + typeI32, 1, "\x49"},
	{typeI32 + typeI32, unitsDivision, "\x6d"}, // traps now and then
	{typeI32 + typeI32 + typeI32, 1, "\x1b"},
	{typeI64, 1, "\xa7"},
	{typeV128, unitsVector, "\xfd\x1b\x02"},
	{typeRef, 1, "\xd1"},
	{"", 1, "\x3f\x00"},
	{"", 1, "\xfc\x10\x00"},
}

var waysOf = map[string][]way{
	typeI32: ways32,
	typeI64: {
		{typeI64 + typeI64, 1, "\x7c"}, {typeI64 + typeI64, 1, "\x7e"}, {typeI32, 1, "\xad"}, {typeI32, 1, "\xac"}, {typeI64, 1, "\x7a"},
	},
	typeV128: {
		{typeI32, unitsVector, "\xfd\x11"},
		{typeI64, unitsVector, "\xfd\x12"},
		{typeV128 + typeV128, unitsVector, "\xfd\xae\x01"},
		{typeV128 + typeV128, unitsVectorSlow, "\xfd\xd5\x01"},
	},
}

// value pushes a value.
func (p *program) value(of string, depth int) {
	switch n := p.IntN(10); {
	case n < 3 || depth == 0:
		p.atom(of)
	case n == 3:
		p.value(typeI32, depth-1)
		p.put(1, "\x04"+of)
		p.value(of, depth-1)
		p.put(unitsValue, "\x05")
		p.value(of, depth-1)
		p.put(unitsValue, "\x0b")
	case of == typeRef:
		p.masked(tableLen-1, depth-1)
		p.put(unitsMemory, "\x25\x00")
	case n == 4 && of != typeV128:
		p.masked(0xffff, depth-1)
		p.put(unitsMemory, map[string]string{typeI32: "\x28\x02\x00", typeI64: "\x29\x03\x00"}[of])
	default:
		f := waysOf[of][p.IntN(len(waysOf[of]))]
		p.values(f.operands, depth-1)
		p.put(f.units, f.code)
	}
}

// atom pushes a constant or a variable.
func (p *program) atom(of string) {
	if p.IntN(2) == 0 {
		p.put(1, "\x20"+p.local(of))
		return
	}
	switch of {
	case typeI32:
		p.number(p.IntN(1 << 10))
	case typeI64:
		p.put(1, "\x23\x02")
	case typeV128:
		p.put(unitsVector, "\xfd\x0c"+strings.Repeat("\x05", 16))
	default:
		f, _ := p.public()
		p.put(1, "\xd2"+string(leb(uint64(f))))
	}
}

// simple is a statement without calls and loops.
func (p *program) simple() {
	switch p.IntN(6) {
	case 0:
		of := []string{typeI32, typeI64, typeV128, typeRef}[p.IntN(4)]
		p.value(of, 2)
		p.put(1, "\x21"+p.local(of))
	case 1:
		p.value(typeI32, 2)
		p.put(1, "\x24\x01")
	case 2:
		p.value(typeI64, 2)
		p.put(1, "\x24\x02")
	case 3:
		p.masked(0xffff, 1)
		p.value(typeI32, 2)
		p.put(unitsMemory, "\x36\x02\x00")
	case 4:
		p.condition()
		p.put(1, "\x04\x40")
		if p.IntN(2) == 0 {
			p.simple()
		}
		p.put(0, "\x05")
		p.simple()
		p.put(0, "\x0b")
	case 5: // only a branch reaches this block's end
		p.put(0, "\x02\x40")
		p.simple()
		p.simple()
		p.put(1, "\x0c\x00")
		p.put(0, "\x0b")
	}
}

func (p *program) statement(depth int) {
	if depth == 0 && p.IntN(2) == 0 {
		p.call()
		return
	}
	if depth == 0 {
		p.simple()
		return
	}
	switch p.IntN(12) {
	case 0, 1:
		p.block("\x02", depth-1)
	case 2, 3:
		p.block("\x03", depth-1)
	case 4:
		p.block("\x04", depth-1)
	case 5:
		p.branch()
	case 6:
		p.leave()
	case 7:
		p.call()
	case 8:
		p.indirect()
	case 9:
		p.bulk()
	case 10:
		p.onTable()
	default:
		p.simple()
	}
}

func (p *program) block(opcode string, depth int) {
	t := p.IntN(len(p.signatures))
	s := p.signatures[t]
	p.values(s.params, 1)
	units, label := int64(0), s.results
	switch opcode {
	case "\x03":
		units, label = 1+unitsValue*int64(len(s.params)), s.params
	case "\x04":
		p.value(typeI32, 1)
		units = 1 + unitsValue*int64(len(s.params))
	}
	p.put(units, opcode+string(sleb(int64(t))))
	p.labels = append(p.labels, label)
	if opcode == "\x03" {
		p.guard()
	}
	carried := unitsValue * int64(len(s.results))
	for range 2 {
		p.consume(s.params)
		for range 1 + p.IntN(3) {
			p.statement(depth)
		}
		p.branch()
		p.values(s.results, 1)
		if opcode != "\x04" {
			break
		}
		opcode = "" // the other branch comes, and no further one
		p.put(carried, "\x05")
	}
	p.put(carried, "\x0b")
	p.labels = p.labels[:len(p.labels)-1]
	p.consume(s.results)
}

// when has code run where a random condition is met; it may end with a branch.
func (p *program) when(code func()) {
	p.condition()
	p.put(1, "\x04\x40")
	p.labels = append(p.labels, "")
	code()
	p.labels = p.labels[:len(p.labels)-1]
	p.put(0, "\x0b")
}

// branch may go to one of the labels, or to one of several through a table.
func (p *program) branch() {
	p.when(func() {
		to := p.IntN(len(p.labels))
		carried := p.labels[len(p.labels)-1-to]
		p.values(carried, 1)
		units := 1 + unitsValue*int64(len(carried))
		switch p.IntN(3) {
		case 0:
			p.put(units, "\x0c"+string(leb(uint64(to))))
		case 1:
			p.value(typeI32, 1)
			p.put(units, "\x0d"+string(leb(uint64(to))))
			p.consume(carried)
		case 2:
			var same [][]byte
			for i := range p.labels {
				if p.labels[len(p.labels)-1-i] == carried {
					same = append(same, leb(uint64(i)))
				}
			}
			p.masked(3, 1)
			p.put(units, "\x0e"+string(vector(same...))+string(leb(uint64(to))))
		}
	})
}
