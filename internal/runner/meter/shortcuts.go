package meter

// Go's compiler has no goto to compile to. It wraps a function in a loop that begins with a br_table on its first parameter, and jumps by
//
//	i32.const TARGET  local.set 0  br LOOP
//
// so each jump would pass the loop's check. A jump forward can branch straight to the block that the table would choose, and needs none.

// shortcut is the new label of the br at pos.
type shortcut struct {
	pos   int
	label uint32
}

// jumpTable is such a loop.
type jumpTable struct {
	loop    int   // its depth
	pos     int   // of its br_table; 0 if the function has none
	targets []int // the depth of each target

	// inHeader says that only the beginnings of blocks without values have followed the latest loop.
	inHeader   bool
	headerLoop int
	previous   [2]instruction // the last one first
}

func (i instruction) is(code uint8) bool { return i.prefix == 0 && i.code == code }

func (i instruction) hasNoValues() bool { return i.params == 0 && i.results == 0 }

// followJumps returns i, with a new label if it is a jump that can take a shortcut.
func (b *body) followJumps(i instruction, labels []uint32) instruction {
	t := &b.jumps
	last, beforeLast := t.previous[0], t.previous[1]
	t.previous = [2]instruction{i, last}
	wasInHeader := t.inHeader
	t.inHeader = false
	switch {
	case i.is(opLoop):
		t.inHeader, t.headerLoop = i.hasNoValues(), len(b.blocks)
	case i.is(opBlock) && i.hasNoValues(), i.is(opLocalGet) && i.index == 0:
		t.inHeader = wasInHeader && !last.is(opLocalGet)
	case i.is(opBrTable) && wasInHeader && last.is(opLocalGet):
		t.loop, t.pos, t.targets = t.headerLoop, i.start, t.targets[:0]
		for _, label := range labels {
			t.targets = append(t.targets, b.depthOf(label))
		}
	case i.is(opBr) && t.pos != 0 && b.depthOf(i.index) == t.loop && last.is(opLocalSet) && last.index == 0 && beforeLast.is(opI32Const):
		target := t.targets[min(beforeLast.index, uint32(len(t.targets)-1))]
		isStillOpen := target > t.loop && target < len(b.blocks) && b.blocks[target].pos < t.pos
		if isStillOpen {
			i.index = uint32(len(b.blocks) - 1 - target)
			b.shortcuts = append(b.shortcuts, shortcut{i.start, i.index})
		}
	}
	return i
}
