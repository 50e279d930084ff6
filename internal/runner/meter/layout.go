package meter

// layout maps indices to the rewritten module: original items keep their order, and added ones follow them.
type layout struct {
	d       *decoder
	thunks  []uint32 // imported functions used as references, each of which gets a wrapper
	thunkOf []uint32 // per imported function, its thunk's index
}

// Indices of added items. Types and globals follow the original ones, and the checkpoint follows the imported functions.
func (l *layout) checkpointType() uint32 { return uint32(len(l.d.types)) }
func (l *layout) counter() uint32        { return uint32(l.d.globals) }
func (l *layout) checkpoint() uint32     { return uint32(l.d.importedFuncs) }

// valueGlobal returns the index of the global that holds a reference to function f.
func (l *layout) valueGlobal(f uint32) uint32 { return l.counter() + l.d.valueOf[f] }

// callIndex is the new index of an original function.
func (l *layout) callIndex(f uint32) uint32 {
	if int(f) < l.d.importedFuncs {
		return f
	}
	return f + 1
}

// referenceIndex returns the new index of an original function that is used as a reference. An import is replaced by its
// thunk, which charges for the host call that an indirect caller cannot foresee.
func (l *layout) referenceIndex(f uint32) uint32 {
	if int(f) < l.d.importedFuncs {
		return l.thunkOf[f]
	}
	return f + 1
}
