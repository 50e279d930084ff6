package meter_test

// The calls of random programs, and what works on many bytes or elements at once.

// function chooses one, with its signature.
func (p *program) function(most int) (index, signature int) {
	index = p.IntN(min(most, len(p.routines)+imported))
	for p.endless && index == imported { // no recursion
		index = p.IntN(min(most, len(p.routines)+imported))
	}
	switch index {
	case 0:
		return index, 1
	case 1:
		return index, 0
	}
	return index, p.routines[index-imported].signature
}

// public is a function that is in the table, at the place of its index.
func (p *program) public() (index, signature int) {
	for {
		if index, signature = p.function(tableLen); !p.private(index) {
			return index, signature
		}
	}
}

func (p *program) passed(signature int) int64 {
	s := p.signatures[signature]
	return unitsCall + unitsValue*int64(len(s.params)+len(s.results))
}

func (p *program) call() {
	f, s := p.function(1 << 10)
	for range 3 {
		if f < imported || !p.routines[f-imported].leaf {
			f, s = p.function(1 << 10)
		}
	}
	p.values(p.signatures[s].params, 1)
	p.put(p.passed(s), "\x10"+string(leb(uint64(f))))
	p.consume(p.signatures[s].results)
}

// indirect calls through the table. What the instruction costs beyond a direct call pays for the smallest leaf functions.
func (p *program) indirect() {
	f, s := p.public()
	p.values(p.signatures[s].params, 1)
	p.number(f)
	p.put(p.passed(s), "\x11"+string(leb(uint64(s)))+"\x00")
	p.consume(p.signatures[s].results)
}

// leave may return, or end with the call of a function that has the same results.
func (p *program) leave() {
	own := p.signatures[p.current.signature].results
	p.when(func() {
		for range 5 {
			f, s := p.public()
			if p.signatures[s].results != own {
				continue
			}
			p.values(p.signatures[s].params, 1)
			if p.IntN(2) == 0 {
				p.put(p.passed(s), "\x12"+string(leb(uint64(f))))
			} else {
				p.number(f)
				p.put(p.passed(s), "\x13"+string(leb(uint64(s)))+"\x00")
			}
			return
		}
		p.values(own, 1)
		p.put(1, "\x0f")
	})
}

func (p *program) bulk() {
	p.masked(0xfff, 1)
	code, most := "\xfc\x08\x00\x00", 29 // init
	if n := p.IntN(5); n > 0 {
		code, most = memoryCopyCode, 0xfff
		if n > 2 {
			code = "\xfc\x0b\x00"
		}
		if p.pages > 1 && p.IntN(2) == 0 {
			most = 1<<16 + p.IntN(3<<16)
		}
	}
	switch {
	case most == 29:
		p.number(0)
	default:
		p.masked(0xfff, 1)
	}
	if most > 1<<16 {
		p.number(most)
	} else {
		p.number(p.IntN(most + 1))
	}
	p.current.steps = append(p.current.steps, step{code: code, units: unitsBulk, length: true})
}

const memoryCopyCode = "\xfc\x0a\x00\x00"

func (p *program) onTable() {
	switch p.IntN(4) {
	case 0:
		p.masked(tableLen-1, 1)
		p.value(typeRef, 1)
		p.put(unitsMemory, "\x26\x00")
	case 1:
		p.number(p.IntN(4))
		p.number(p.IntN(4))
		p.number(p.IntN(5))
		p.current.steps = append(p.current.steps, step{code: "\xfc\x0e\x00\x00", units: unitsBulk, length: true})
	case 2:
		p.value(typeRef, 1)
		p.number(p.IntN(3) - 1)
		p.put(unitsGrow, "\xfc\x0f\x00")
		p.put(1, "\x21"+p.local(typeI32))
	case 3:
		p.number(1)
		p.put(units("memory.grow"), "\x40\x00")
		p.put(1, "\x21"+p.local(typeI32))
	}
}
