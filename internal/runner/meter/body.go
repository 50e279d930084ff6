package meter

// block is an open block, loop, if or the function itself while its body is read.
type block struct {
	op      uint8
	stretch int   // index of the stretch that is charged for the next instruction in it
	label   int32 // number of values that a branch to it carries
	results int32 // number of values that its end carries
	sets    int32 // number of local sets before it
	pos     int   // of its first instruction
	inLoop  bool  // it is a loop, or within one

	// See paths.go. The costs are those of the stretch that continues after it.
	toStart, toEnd int64
	left           bool // its last instruction so far cannot be reached
}

// body is what is known about one function after reading it. It is reused from function to function.
type body struct {
	scope
	start, end int // of the code in the module, without its size
	code       int // position of the first instruction, after the locals
	blocks     []block
	stretches  []stretch // in the order of their positions; the first is the function entry
	jumps      jumpTable
	shortcuts  []shortcut // in the order of their positions
	calls      bool
	loops      int
	sets       int32 // number of local sets so far
	bulk       bool  // has bulk instructions, which need a spare local
}

// readCode reads all bodies once, to check them and to find the leaf functions.
func (d *decoder) readCode() {
	start := d.pos
	n := d.count(3, noLimit, "bodies")
	if own := len(d.funcs) - d.importedFuncs; d.err == nil && n != own {
		d.fail(ErrMalformed, start, "%d bodies for %d functions", n, own)
		return
	}
	d.work.scale = max(1, float64(d.end-start)/baseCodeBytes)
	costs := make([]int32, len(d.funcs))
	d.valueOf = make([]uint32, len(d.funcs))
	var b body
	for f := d.importedFuncs; f < len(d.funcs) && d.err == nil; f++ {
		d.readBody(f, &b)
		if !b.calls && b.loops == 0 && len(b.stretches) == 1 && b.stretches[0].total <= maxLeaf {
			costs[f] = int32(b.stretches[0].cost)
		}
		d.inserts += 8 + 34*len(b.stretches) // upper bound in bytes for the checks and for longer size fields
		if b.bulk {
			d.inserts += 8
		}
	}
	d.leaf = costs
	for f, cost := range costs {
		if cost > maxSharedLeaf && d.reachable(f) {
			costs[f] = 0
		}
	}
}

// readBody reads the next body, of function f, and prices it. Leaf functions are known only in the second pass.
func (d *decoder) readBody(f int, b *body) {
	start := d.pos
	size := d.count(1, noLimit, "bytes of a body")
	if d.err == nil && size > maxBody {
		d.fail(ErrTooLarge, start, "body of %d bytes, at most %d are allowed", size, maxBody)
	}
	if d.err != nil {
		return
	}
	end := d.end
	*b = body{start: d.pos, end: d.pos + size, blocks: b.blocks[:0], stretches: b.stretches[:0], shortcuts: b.shortcuts[:0], jumps: jumpTable{targets: b.jumps.targets}}
	d.end = b.end
	b.locals = d.readLocals(len(d.types[d.funcs[f]].Params))
	b.code = d.pos
	b.blocks = append(b.blocks, block{op: opBlock, label: int32(len(d.types[d.funcs[f]].Results))}) // the function's end is in the price of the call
	b.stretches = append(b.stretches, stretch{pos: b.code})
	d.readInstructions(f, b)
	if d.err == nil && d.pos != b.end {
		d.fail(ErrMalformed, d.pos, "%d bytes after the end of the body", b.end-d.pos)
	}
	if b.calls {
		rest := -b.stretches[0].cost
		for _, s := range b.stretches {
			rest += s.total
		}
		b.stretches[0].cost += rest / frameShare
	}
	d.end = end
}

// readInstructions prices the instructions of function f. In the first pass it also estimates their compile effort.
func (d *decoder) readInstructions(f int, b *body) {
	first := d.leaf == nil
	if first {
		d.flow.begin(d.types[d.funcs[f]])
		d.flow.check(d)
	}
	for d.err == nil && len(b.blocks) > 0 {
		b.depth = len(b.blocks)
		i := d.instruction(b.scope)
		if d.err != nil {
			break
		}
		i = b.followJumps(i, d.labels)
		stretches := len(b.stretches)
		d.price(b, i)
		if first && d.err == nil {
			if i.prefix == 0 && i.code == opLoop {
				stretches++ // flow.follow accounts for the loop's check
			}
			if len(b.stretches) > stretches {
				d.flow.check(d)
			}
			d.flow.follow(d, i)
		}
	}
	if first {
		d.work.add(f, b.start, &d.flow.effort)
	}
}

// readLocals returns the number of locals, parameters included.
func (d *decoder) readLocals(params int) uint32 {
	total := uint64(0)
	for range d.count(2, noLimit, "groups of locals") {
		start := d.pos
		total += uint64(d.u32())
		d.valueType()
		if d.err == nil && (total > maxLocals || uint64(d.locals)+total > maxAllLocals) {
			d.fail(ErrTooLarge, start, "%d locals, at most %d are allowed in a function and %d in a module", total, maxLocals, maxAllLocals)
		}
	}
	d.locals += int(total)
	return uint32(total) + uint32(params)
}

// price adds an instruction to the stretch that pays for it and follows the blocks.
func (d *decoder) price(b *body, i instruction) {
	top := &b.blocks[len(b.blocks)-1]
	b.charge(top, i, d.cost(b, i))
	switch {
	case i.prefix == opMisc:
		if i.class == classBulk || i.class == classTableGrow {
			b.bulk = true
			d.long[i.code] = true
			if d.leaf == nil {
				d.inserts += 96
			}
		}
	case i.prefix == opVector:
	case i.imm == immFunc, i.imm == immIndirect:
		b.calls = true
		d.inserts++
	case i.imm == immFuncRef:
		d.inserts += 4
	case i.imm == immBlock:
		d.open(b, i)
	case i.imm == immLabel:
		if b.branch(i.index); i.code == opBr {
			b.leave()
		}
	case i.imm == immLabels:
		b.branchTable(d.labels, len(d.labels) > leastCases && i.start != b.jumps.pos)
	case i.code == opUnreachable, i.code == opReturn:
		b.leave()
	case i.code == opElse:
		d.alternative(b, i)
	case i.code == opLocalSet, i.code == opLocalTee:
		b.sets++
	case i.code == opEnd:
		b.close()
	}
}

// close ends a block. The locals that it set now come from several paths and must be moved to one location on each. For a loop, that
// happens in each iteration of an enclosing loop, whether the inner one runs or not.
func (b *body) close() {
	b.fallThrough()
	last := len(b.blocks) - 1
	top := b.blocks[last]
	if b.blocks = b.blocks[:last]; last == 0 {
		return
	}
	moved := min(b.sets-top.sets, int32(b.locals))
	if top.op != opLoop {
		moved -= inRegisters
	}
	b.after(last).toHere = max(top.toStart, top.toEnd)
	b.addTo(b.blocks[last-1].stretch, values(max(moved, 0)))
}

// cost returns the price of one instruction, including the values that it moves. A call also pays for a callee that has no check of
// its own.
func (d *decoder) cost(b *body, i instruction) int64 {
	top, cost := &b.blocks[len(b.blocks)-1], i.class.units()
	switch {
	case i.prefix != 0:
	case i.imm == immFunc:
		cost += d.types[d.funcs[i.index]].values()
		if int(i.index) < d.importedFuncs {
			cost += classHost.units()
		} else if d.leaf != nil {
			cost += int64(d.leaf[i.index])
		}
	case i.imm == immIndirect:
		cost += d.types[i.index].values()
	case i.imm == immLabel, i.imm == immLabels: // all labels of a table carry the same number
		cost += values(b.blocks[len(b.blocks)-1-int(i.index)].label)
	case i.code == opLoop, i.code == opIf:
		cost += values(int32(i.params))
	case i.code == opElse, i.code == opEnd:
		cost += values(top.results)
	}
	return cost
}

// values is the price of moving n values.
func values(n int32) int64 { return int64(n) * classValue.units() }

// values is the price of moving the parameters and results.
func (s Signature) values() int64 { return values(int32(len(s.Params) + len(s.Results))) }

func (d *decoder) open(b *body, i instruction) {
	if len(b.blocks) >= maxNesting {
		d.fail(ErrTooLarge, i.start, "blocks nested deeper than %d", maxNesting)
		return
	}
	inner := block{op: i.code, stretch: b.blocks[len(b.blocks)-1].stretch, label: int32(i.results), results: int32(i.results), sets: b.sets}
	inner.pos, inner.toStart = i.start, b.stretches[inner.stretch].toHere
	inner.inLoop = i.code == opLoop || b.blocks[len(b.blocks)-1].inLoop
	if i.code == opLoop {
		b.loops++
		inner.stretch, inner.label = len(b.stretches), int32(i.params)
		b.stretches = append(b.stretches, stretch{pos: d.pos, cost: 1, toHere: 1, total: 1, withCases: 1})
	}
	b.blocks = append(b.blocks, inner)
}

// alternative handles else: the other branch goes on with the stretch around the if, because a check within the first branch
// was not passed.
func (d *decoder) alternative(b *body, i instruction) {
	n := len(b.blocks)
	if b.blocks[n-1].op != opIf {
		d.fail(ErrMalformed, i.start, "else without if")
		return
	}
	b.fallThrough()
	top := &b.blocks[n-1]
	top.op, top.stretch, top.left = opElse, b.blocks[n-2].stretch, false
	b.after(n - 1).toHere = top.toStart
}
