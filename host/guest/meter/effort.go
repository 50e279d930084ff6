package meter

import (
	"fmt"
	"math"
	"time"
)

// effort is what the compiler has to do for one function, as far as it grows faster than the function.
type effort struct {
	bytes  float64 // of memory
	code   float64 // bytes of machine code
	walks  float64 // steps up the tree of blocks
	finds  float64 // steps back to where a local was set
	merges float64 // comparisons of values that come together
	rounds int     // how deep loops lie in each other: how often those comparisons are made
}

// What one of each costs in wazero 1.12.0, rounded up; measured on amd64.
const (
	bytesOfBlock  = 2_400
	bytesOfCheck  = 3_000
	bytesOfAlive  = 45
	bytesOfKnown  = 14
	bytesOfMove   = 430
	bytesOfMerge  = 400
	bytesOfReload = 170

	secondsOfByte  = 6e-9
	secondsOfWalk  = 12e-9
	secondsOfFind  = 15e-9
	secondsOfMerge = 2e-9
)

// bytesOf is the memory for one instruction of each class. What may trap is dear: each place has code of its own to leave by.
var bytesOf = [classes]float64{
	classFree:         0,
	classPlain:        350,
	classMemory:       4_200,
	classIntDiv:       5_600,
	classFloatDiv:     700,
	classConvert:      8_500,
	classCall:         1_500,
	classIndirect:     14_000,
	classBulk:         25_000,
	classGrow:         5_000,
	classVector:       2_200,
	classVectorMemory: 4_500,
	classVectorDiv:    700,
	classVectorSlow:   2_800,
}

// codeOf is how long the machine code of one instruction of each class is, with what it takes from the stack. A few thousand values that
// a call hands on are 9 MiB for a hundred bytes of a module.
var codeOf = [classes]float64{
	classPlain:        3,
	classMemory:       52,
	classIntDiv:       140,
	classFloatDiv:     13,
	classConvert:      190,
	classCall:         13,
	classIndirect:     212,
	classBulk:         330,
	classGrow:         60,
	classVector:       45,
	classVectorMemory: 60,
	classVectorDiv:    45,
	classVectorSlow:   90,
}

const (
	codeOfFunction = 90
	codeOfCheck    = 38
	codeOfMove     = 17
	codeOfMerge    = 3.2
	codeOfFloat    = 25 // more than for integers; copysign takes most
)

// What a module with up to baseCodeBytes of code may take. Above that, all four limits grow in proportion to its code. Go programs take about
// a third of the time that this allows, and the largest function of the AWS SDK is estimated at 400 MiB.
const (
	baseCodeBytes = 4 << 20

	maxFunctionBytes   = 384 << 20
	maxFunctionSeconds = 5
	maxModuleSeconds   = 16 // of processor time
	maxModuleBytes     = 512 << 20
	copiesOfCode       = 3   // as it is made, as it runs, and on its way to the cache
	overestimated      = 1.1 // what is estimated together is that much more than what it takes, at least

	// secondsOfByteAgain is for memory that was used for a function before.
	secondsOfByteAgain = 1.25e-9
)

// beyondBytes is the time for all that does not show in the memory.
func (e *effort) beyondBytes() float64 {
	return secondsOfWalk*e.walks + secondsOfFind*e.finds + secondsOfMerge*e.merges*float64(1+e.rounds)
}

func (e *effort) seconds() float64 { return secondsOfByte*e.bytes + e.beyondBytes() }

// work is the effort for a whole module.
type work struct {
	bytes   float64 // of the largest function
	code    float64 // of all
	seconds float64 // of all
	slowest float64 // seconds of one function
	scale   float64 // of the limits
	costly  int     // the first function that takes too much, -1: none does
	at      int     // where it is
	tooMuch string  // what it takes too much of
}

// add adds function f, whose body is at pos.
func (w *work) add(f, pos int, e *effort) {
	w.bytes = max(w.bytes, e.bytes)
	w.slowest = max(w.slowest, e.seconds())
	w.code += e.code
	w.seconds += secondsOfByteAgain*e.bytes + e.beyondBytes()
	switch {
	case w.costly >= 0:
	case e.bytes > w.scale*maxFunctionBytes:
		w.costly, w.at = f, pos
		w.tooMuch = fmt.Sprintf("more than %.0f MiB of memory", w.scale*(maxFunctionBytes>>20))
	case e.seconds() > w.scale*maxFunctionSeconds:
		w.costly, w.at = f, pos
		w.tooMuch = fmt.Sprintf("about %.0f s, at most %.0f s are allowed", math.Ceil(e.seconds()), w.scale*maxFunctionSeconds)
	}
}

// workers is how many goroutines can compile the module within that much memory: each needs what the largest function does.
func (w *work) workers(memory float64) int {
	return int((overestimated*memory - copiesOfCode*w.code) / max(w.bytes, 1<<20))
}

func (w *work) estimate() Estimate {
	largeFunction := w.bytes > maxFunctionBytes || w.slowest > maxFunctionSeconds
	return Estimate{
		Time: time.Duration(w.seconds * float64(time.Second)), FunctionMemory: int64(w.bytes), MachineCode: int64(w.code),
		Large: largeFunction || w.seconds > maxModuleSeconds || w.workers(maxModuleBytes) < 1,
	}
}

// judge rejects a module whose compilation would cost too much for its size.
func (d *decoder) judge() {
	w := &d.work
	d.section = sectionNames[secCode]
	switch {
	case w.costly >= 0:
		d.fail(ErrCostly, w.at, "function %s would take %s: split it into smaller ones, or optimize it for size", d.functionName(w.costly), w.tooMuch)
	case w.seconds > w.scale*maxModuleSeconds:
		d.fail(ErrCostly, d.spans[secCode].start, "all functions together would take about %.0f s of processor time, at most %.0f s are allowed for its size: remove unused code, or split it into several modules",
			math.Ceil(w.seconds), w.scale*maxModuleSeconds)
	case w.workers(w.scale*maxModuleBytes) < 1:
		d.fail(ErrCostly, d.spans[secCode].start, "it would take more than %.0f MiB of memory, most of it for about %.0f MiB of machine code: remove unused code, or split it into several modules",
			w.scale*(maxModuleBytes>>20), math.Ceil(w.code/(1<<20)))
	}
}
