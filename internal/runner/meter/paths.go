package meter

// A stretch is charged for its most expensive path. All branches within it go forward, so one pass finds that: each block remembers the
// most expensive way to its end. While an inner stretch is read, the outer one stands still, and so has the right cost for a branch that leaves the inner.

const (
	// leastCases is how many targets a br_table in a loop must have to count as the dispatch of an interpreter.
	leastCases = 16

	// maxDispatch is the most that the check before a dispatch covers. A case that costs more gets a check of its own for the rest.
	maxDispatch = 400
)

// stretch is a region of code that one check pays for. Execution passes the check before entering it, and runs each
// instruction at most once before passing the check again.
type stretch struct {
	pos        int   // where the check is: before the instruction at this position
	cost       int64 // of its most expensive path
	toHere     int64 // the same, of the paths that reach the instruction that is being read
	total      int64 // of all its instructions
	dispatches bool  // it has the cases of an interpreter

	// The cases that are split off a stretch count towards its length, so that splitting never makes a path more expensive.
	withCases  int64 // total, and that of those cases
	afterWhole int   // of such a case: how many stretches ago the one that it was split off began
}

// addTo adds cost to a stretch, and to the length of the one that it was split off.
func (b *body) addTo(index int, cost int64) {
	s := &b.stretches[index]
	b.stretches[index-s.afterWhole].withCases += cost
	s.total, s.toHere = s.total+cost, s.toHere+cost
	s.cost = max(s.cost, s.toHere)
}

// hasNoRoom reports whether an instruction must begin a new stretch. A block does so early, because in a nearly full stretch each later block
// would need its own check.
func hasNoRoom(used, most, cost int64, opensBlock bool) bool {
	overflows := cost > 0 && used+cost > most
	return used > 0 && (overflows || opensBlock && used > most/2)
}

// charge adds cost to the current stretch, and starts a new one if that would become too long. Within a block this is sound without
// analyzing branches: the rest of the block is reached only through the new check, and after the block's end the enclosing stretch
// continues.
func (b *body) charge(top *block, i instruction, cost int64) {
	current, opensBlock := b.stretches[top.stretch], i.prefix == 0 && i.imm == immBlock
	whole, next := top.stretch-current.afterWhole, len(b.stretches)
	switch {
	case hasNoRoom(b.stretches[whole].withCases, maxStretch, cost, opensBlock):
		b.stretches = append(b.stretches, stretch{pos: i.start})
		top.stretch = next
	case current.dispatches && hasNoRoom(current.toHere, maxDispatch, cost, opensBlock):
		b.stretches = append(b.stretches, stretch{pos: i.start, afterWhole: next - whole})
		top.stretch = next
	}
	b.addTo(top.stretch, cost)
}

// after returns the stretch that continues after the open block at depth, which must not be the function's own.
func (b *body) after(depth int) *stretch { return &b.stretches[b.blocks[depth-1].stretch] }

// reachEnd notes a way from here to the end of the open block at depth.
func (b *body) reachEnd(depth int) {
	if depth > 0 {
		b.blocks[depth].toEnd = max(b.blocks[depth].toEnd, b.after(depth).toHere)
	}
}

// branch follows a branch to a label. One to a loop ends at that loop's check.
func (b *body) branch(label uint32) {
	if depth := b.depthOf(label); b.blocks[depth].op != opLoop {
		b.reachEnd(depth)
	}
}

func (b *body) depthOf(label uint32) int { return len(b.blocks) - 1 - int(label) }

// branchTable follows a br_table.
func (b *body) branchTable(labels []uint32, isInterpreter bool) {
	for _, label := range labels {
		b.branch(label)
		if depth := b.depthOf(label); isInterpreter && depth > 0 && b.blocks[depth-1].inLoop {
			b.after(depth).dispatches = true
		}
	}
	b.leave()
}

// leave notes that the rest of the innermost block is not reached from here.
func (b *body) leave() { b.blocks[len(b.blocks)-1].left = true }

// fallThrough follows the way from the last instruction of the innermost block to its end, if there is one.
func (b *body) fallThrough() {
	if last := len(b.blocks) - 1; !b.blocks[last].left {
		b.reachEnd(last)
	}
}
