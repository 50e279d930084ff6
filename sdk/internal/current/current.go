// Package current finds the attempt that a goroutine belongs to, for libraries whose calls carry no unit.
package current

import (
	"sync"
	"unsafe"

	"parley/sdk"
	"parley/sdk/internal/attempt"
)

// A goroutine inherits the profiler labels of the one that starts it, and Go has no other way to tell who started it. The runtime promises to keep
// these two functions (go.dev/issue/67401); runtime/pprof itself cannot read the labels of the current goroutine.

//go:linkname setLabels runtime/pprof.runtime_setProfLabel
func setLabels(unsafe.Pointer)

//go:linkname getLabels runtime/pprof.runtime_getProfLabel
func getLabels() unsafe.Pointer

// marker identifies an attempt by its address. To the runtime it is an empty list of labels.
type marker [3]uintptr

// running has the unit of each running attempt by its marker: one in a plugin, and several in parallel tests.
var running sync.Map

func init() {
	attempt.Begin = func(unit any) (end func()) {
		before, own := getLabels(), unsafe.Pointer(new(marker))
		setLabels(own)
		running.Store(own, unit)
		return func() {
			running.Delete(own)
			setLabels(before)
		}
	}
}

// Unit returns the unit of the running attempt that the calling goroutine descends from, or nil.
func Unit() *sdk.Unit {
	unit, found := running.Load(getLabels())
	if !found {
		unit = attempt.Command
	}
	u, _ := unit.(*sdk.Unit)
	return u
}
