package attempt

import (
	"sync/atomic"
	"unsafe"
)

// A goroutine inherits the profiler labels of the one that starts it, and Go has no other way to tell who started it. The runtime promises to keep
// these two functions (go.dev/issue/67401); runtime/pprof itself cannot read the labels of the current goroutine.

//go:linkname setLabels runtime/pprof.runtime_setProfLabel
func setLabels(unsafe.Pointer)

//go:linkname getLabels runtime/pprof.runtime_getProfLabel
func getLabels() unsafe.Pointer

// scope is what a goroutine passes on to those that it starts.
type scope struct {
	labels [3]unsafe.Pointer // to the runtime an empty list; its address, isScope, tells it from a real one
	owner  *owner            // nil: none
	span   *Span             // the last that it opened; nil: none
	muted  bool
}

var isScope byte

type owner struct {
	unit any
	over atomic.Bool
}

// currentScope returns a copy of the calling goroutine's scope.
func currentScope() scope {
	if labels := getLabels(); labels != nil && *(*unsafe.Pointer)(labels) == unsafe.Pointer(&isScope) {
		return *(*scope)(labels)
	}
	return scope{}
}

// enter makes s the calling goroutine's scope, and returns the labels that it replaces.
func (s scope) enter() (before unsafe.Pointer) {
	before, s.labels[0] = getLabels(), unsafe.Pointer(&isScope)
	setLabels(unsafe.Pointer(&s))
	return before
}

// Own makes the calling goroutine, and those that it starts, belong to a unit until end is called.
func Own(unit any) (end func()) {
	o := &owner{unit: unit}
	before := scope{owner: o}.enter()
	return func() {
		o.over.Store(true)
		setLabels(before)
	}
}

// Owner returns the unit that the calling goroutine belongs to, or nil.
func Owner() any {
	if o := currentScope().owner; o != nil && !o.over.Load() {
		return o.unit
	}
	return nil
}

// Mute ends the telemetry of the calling goroutine. It is for a workflow that is dropped, whose deferred calls run again when it really ends.
func Mute() {
	s := currentScope()
	s.muted = true
	s.enter()
}

// IsMuted reports whether the calling goroutine has called Mute.
func IsMuted() bool { return currentScope().muted }
