package meter

import "fmt"

// Costs returns the cost model.
func Costs() []Cost { return append([]Cost(nil), costs[:]...) }

// CheckStack follows a valid module and reports where the height of its stack is not what the types of its blocks say.
func CheckStack(module []byte) error {
	d := newDecoder(module, Options{}.withDefaults())
	if err := d.decode(); err != nil || !d.spans[secCode].present() {
		return err
	}
	d.pos, d.end, d.leaf = d.spans[secCode].start, d.spans[secCode].end, nil
	d.u32()
	for f := d.importedFuncs; f < len(d.funcs); f++ {
		end := d.u32() + uint32(d.pos)
		s := d.types[d.funcs[f]]
		locals := d.readLocals(len(s.Params))
		d.flow.begin(s)
		for d.pos < int(end) {
			i := d.instruction(scope{locals, len(d.flow.frames)})
			frame, here := d.flow.frames[len(d.flow.frames)-1], d.flow.here
			if i.prefix == 0 && (i.code == opEnd || i.code == opElse) && here.node != nowhere && here.height != frame.below+frame.results {
				return fmt.Errorf("function %d, offset %#x: %d values on the stack, want %d", f, i.start, here.height, frame.below+frame.results)
			}
			d.flow.follow(d, i)
		}
	}
	return d.err
}

// MachineCode is about how many bytes of machine code the compiler will make of a module.
func MachineCode(module []byte) float64 {
	d := newDecoder(module, Options{}.withDefaults())
	if err := d.decode(); err != nil {
		return 0
	}
	return d.work.code
}
