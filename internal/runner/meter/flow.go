package meter

// flow simulates the compiler's pass over a function, to estimate its work in advance. The compiler splits a function into basic
// blocks; beyond one visit per instruction, most of its work is per block and per value live there.
type flow struct {
	nodes    []node
	frames   []frame // open structured blocks, outermost (the function) first
	here     place
	stamps   []uint32 // per local and global: the last function that used it
	function uint32
	used     int64 // distinct locals and globals of this function so far
	loops    int   // open loops
	effort
}

// node is a basic block in the dominator tree. jump is a distant ancestor, for finding common ancestors quickly.
type node struct{ parent, jump, depth int32 }

// place is the analysis state at one point of the code.
type place struct {
	node   int32 // nowhere: the code is unreachable
	chain  int64 // blocks since the last merge point
	known  int64 // memory accesses common to all paths here
	height int64 // values on the stack
}

const nowhere = -1

// frame is an open block, loop or if.
type frame struct {
	op              uint8
	params, results int64
	below           int64 // values on the stack below the parameters
	ways            int64 // branches to its label
	touched         int64 // accesses of locals and globals in it
	start           place // for an if: the state at the start of its else branch
	meet            place // the merged state of all paths to its end
}

// begin starts a function.
func (f *flow) begin(s Signature) {
	f.nodes = append(f.nodes[:0], node{})
	f.frames = append(f.frames[:0], frame{op: opBlock, results: int64(len(s.Results)), meet: place{node: nowhere}})
	f.function++
	f.used = int64(len(s.Params))
	f.here, f.loops, f.effort = place{}, 0, effort{code: codeOfFunction}
}

// next starts a basic block after that of p.
func (f *flow) next(p place) place {
	up := f.nodes[p.node]
	n := node{parent: p.node, jump: p.node, depth: up.depth + 1}
	if far := f.nodes[up.jump]; up.depth-far.depth == far.depth-f.nodes[far.jump].depth {
		n.jump = far.jump
	}
	f.nodes = append(f.nodes, n)
	p.node = int32(len(f.nodes) - 1)
	p.chain++
	f.bytes += bytesOfBlock + bytesOfAlive*float64(p.height+f.used) + bytesOfKnown*float64(p.known)
	f.walks += 2 * float64(n.depth)
	return p
}

// meet merges the states of two paths.
func (f *flow) meet(a, b place) place {
	if a.node == nowhere {
		return b
	}
	if b.node == nowhere {
		return a
	}
	x, y := a.node, b.node
	for f.nodes[x].depth != f.nodes[y].depth {
		if f.nodes[x].depth < f.nodes[y].depth {
			x, y = y, x
		}
		if j := f.nodes[x].jump; f.nodes[j].depth >= f.nodes[y].depth {
			x = j
		} else {
			x = f.nodes[x].parent
		}
	}
	for x != y {
		if i, j := f.nodes[x].jump, f.nodes[y].jump; i != j {
			x, y = i, j
		} else {
			x, y = f.nodes[x].parent, f.nodes[y].parent
		}
	}
	a.node, a.chain, a.known = x, 0, min(a.known, b.known)
	return a
}

// branch adds an edge from here to a label, through its own basic block.
func (f *flow) branch(label uint32) {
	t := &f.frames[len(f.frames)-1-int(label)]
	handed := t.results
	if t.op == opLoop {
		handed = t.params
	}
	f.bytes += bytesOfMove * float64(handed)
	f.code += codeOfMove * float64(handed)
	f.finds += float64(f.used * f.here.chain)
	f.walks += float64(t.ways) // the compiler searches the predecessors for this edge
	t.ways++
	way := f.next(f.here)
	if t.op != opLoop {
		t.meet = f.meet(t.meet, way)
	}
}

// call counts the values that a call passes, and the mutable globals that are reloaded after it.
func (f *flow) call(params, results int, d *decoder) {
	f.bytes += bytesOfMove*float64(params+results) + bytesOfReload*float64(d.mutable)
	f.code += codeOfMove * float64(params+results)
	f.here.height += int64(results - params)
}

// check counts a check that is going to be inserted.
func (f *flow) check(d *decoder) {
	if f.here.node == nowhere {
		return
	}
	f.bytes += bytesOfCheck
	f.code += codeOfCheck
	f.call(0, 0, d)
	f.next(f.here)
	f.here = f.next(f.here)
	f.here.chain = 0
}

// touch counts an access of a local or global.
func (f *flow) touch(i int) {
	if i >= len(f.stamps) {
		f.stamps = append(f.stamps, make([]uint32, i+1-len(f.stamps))...)
	}
	if f.stamps[i] != f.function {
		f.stamps[i] = f.function
		f.used++
	}
	f.frames[len(f.frames)-1].touched++
	f.finds += float64(f.here.chain)
}

// follow processes one instruction.
func (f *flow) follow(d *decoder, i instruction) {
	if f.bytes > maxFunctionBytes {
		return // the module will be rejected, and analyzing further would take memory too
	}
	live := f.here.node != nowhere
	switch {
	case i.prefix == 0 && i.imm == immBlock:
		f.open(d, i)
	case i.prefix == 0 && i.code == opElse:
		t := &f.frames[len(f.frames)-1]
		f.arrive(t)
		t.op, f.here = opElse, t.start
	case i.prefix == 0 && i.code == opEnd:
		f.close()
	case live:
		f.bytes += bytesOf[i.class]
		f.code += codeOf[i.class]
		f.step(d, i)
	}
}

func (f *flow) open(d *decoder, i instruction) {
	t := frame{op: i.code, params: int64(i.params), results: int64(i.results), start: place{node: nowhere}, meet: place{node: nowhere}}
	if f.here.node != nowhere {
		f.bytes += bytesOfMove * float64(t.params)
		if i.code == opIf {
			f.here.height--
			t.start = f.next(f.here)
		}
		t.below = f.here.height - t.params
		if i.code != opBlock {
			f.here = f.next(f.here)
		}
		if i.code == opLoop {
			f.here.chain = 0
			f.check(d)
		}
	}
	if i.code == opLoop {
		f.loops++
		f.rounds = max(f.rounds, f.loops)
	}
	f.frames = append(f.frames, t)
}

// arrive adds the fall-through edge to a block's end.
func (f *flow) arrive(t *frame) {
	if f.here.node != nowhere {
		f.bytes += bytesOfMove * float64(t.results)
		f.finds += float64(f.used * f.here.chain)
		t.ways++
		t.meet = f.meet(t.meet, f.here)
	}
}

func (f *flow) close() {
	n := len(f.frames) - 1
	t := &f.frames[n]
	values := t.results
	if t.op == opLoop {
		f.loops--
		values = t.params
		t.ways++ // the edge that enters from above
		t.meet = f.here
		if f.here.node != nowhere {
			f.walks += 4 * float64(f.nodes[f.here.node].depth)
		}
	} else {
		if t.op == opIf && t.start.node != nowhere { // without else
			f.arrive(t)
			f.here = t.start
		}
		f.arrive(t)
	}
	shared := min(f.used, t.touched) + 3 // plus the counter and the memory's location
	f.bytes += bytesOfMerge * float64(t.ways*shared)
	f.code += codeOfMerge * float64(t.ways*shared)
	f.merges += float64(t.ways) * float64(values+shared) * float64(values+shared)
	f.here = t.meet
	if n > 0 {
		f.frames[n-1].touched += t.touched
	}
	if f.here.node != nowhere {
		f.here.height = t.below + t.results
		f.here = f.next(f.here)
	}
	f.frames = f.frames[:n]
}

// step goes over an instruction that neither begins nor ends a block.
func (f *flow) step(d *decoder, i instruction) {
	switch i.imm {
	case immLabel:
		if i.code == 0x0d {
			f.here.height--
			f.branch(i.index)
			f.here = f.next(f.here)
			return
		}
		f.branch(i.index)
		f.here.node = nowhere
	case immLabels:
		f.here.height--
		for _, l := range d.labels {
			if f.bytes <= maxFunctionBytes {
				f.branch(l)
			}
		}
		f.here.node = nowhere
	case immFunc, immIndirect:
		f.callTo(d, i)
	case immLocal:
		f.touch(int(i.index))
		f.here.height += int64(stackEffect(i))
	case immGlobal:
		f.touch(maxLocals + maxParams + int(i.index))
		f.here.height += int64(stackEffect(i))
	case immAccess, immAccessLn:
		f.here.known++
		f.finds += float64(f.here.chain)
		f.here.height += int64(stackEffect(i))
	default:
		f.here.height += int64(stackEffect(i))
		switch {
		case i.class == classBulk:
			f.check(d)
			f.check(d)
			f.here = f.next(f.here)
		case i.class == classGrow:
			f.call(0, 0, d)
		case i.prefix == 0 && i.class == classPlain && (i.code >= 0x5b && i.code <= 0x66 || i.code >= 0x8b && i.code <= 0xa6):
			f.code += codeOfFloat
		case i.imm == immFuncRef:
			f.bytes += bytesOf[classCall] // it calls the host
		case i.prefix == 0 && (i.code == 0x00 || i.code == 0x0f):
			if i.code == 0x0f {
				f.branch(uint32(len(f.frames) - 1))
			}
			f.here.node = nowhere
		}
	}
}

func (f *flow) callTo(d *decoder, i instruction) {
	t := i.index
	if i.imm == immFunc {
		t = d.funcs[i.index]
	} else {
		f.here.height--
	}
	s := d.types[t]
	f.call(len(s.Params), len(s.Results), d)
	if i.code == opReturnCall || i.code == 0x13 {
		f.here.node = nowhere
	}
}
