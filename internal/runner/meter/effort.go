package meter

import (
	"fmt"
	"math"
	"time"
)

// effort estimates the compiler's work for one function, where that grows faster than the function's size.
type effort struct {
	bytes  float64 // of memory
	code   float64 // bytes of machine code
	walks  float64 // steps up the tree of blocks
	finds  float64 // steps back to where a local was set
	merges float64 // comparisons of values at control flow merges
	rounds int     // loop nesting depth: how often those comparisons are repeated
}

// The cost of each unit of effort in wazero 1.12.0, rounded up; measured on amd64.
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

// bytesOf is the compiler's memory for one instruction of each class. Instructions that may trap are expensive, since each
// gets its own exit code.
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

// codeOf is the machine code size of one instruction of each class, including its stack loads. A call that passes a few thousand values
// makes 9 MiB from a hundred bytes of module.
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
	codeOfFloat    = 25 // extra bytes for a float instruction; copysign needs the most
)

// Compile limits for a module with up to baseCodeBytes of code. Above that, all four grow in proportion to its code. Go programs take about a
// third of the time that this allows, and the largest function of the AWS SDK is estimated at 400 MiB.
const (
	baseCodeBytes = 4 << 20

	maxFunctionBytes   = 384 << 20
	maxFunctionSeconds = 5
	maxModuleSeconds   = 16 // of processor time
	maxModuleBytes     = 512 << 20
	copiesOfCode       = 3   // while being generated, while running, and while being written to the cache
	overestimated      = 1.1 // the least factor by which the total estimate exceeds the real cost

	// secondsOfByteAgain is the time per byte of memory that is reused from an earlier function.
	secondsOfByteAgain = 1.25e-9
)

// beyondBytes returns the compile time that is not proportional to memory.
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
	scale   float64 // factor by which the limits are scaled
	costly  int     // the first function that exceeds a limit; -1: none
	at      int     // its position
	tooMuch string  // the resource that it exceeds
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
