package host

import "parley/internal/model"

// Inspected is a Runner that describes itself, for pacing and the host's heartbeat.
type Inspected interface {
	// Inspect returns its present state.
	Inspect() Inspection
}

// Inspection is the state of a Runner.
type Inspection struct {
	// CallsOut says that it may make network calls. Any attempt can then be slow, so its workers prefetch nothing. It must not change.
	CallsOut bool
	// IsIsolated says that an attempt can neither affect nor observe anything but its unit and its staged effects. A host can then start a session's
	// next message before the previous commit is confirmed, because discarding an attempt leaves no trace. It must not change.
	IsIsolated bool

	Idle, Busy              int                // instances
	SparesMade, SparesTaken int64              // see Spared
	WaitsForMemory          bool               // an attempt waits for room in the memory budget
	Compilation             *model.Compilation // nil until the module is compiled

	Limits   model.AttemptLimits
	Memory   int64 // bytes of all its instances
	Breakers []model.OpenBreakers
	Warning  string // what costs it much time, and the remedy; "": nothing
	Waste    string // as in model.MonitorReport

	MemoryHolders string // who has the memory budget, in words; "" unless attempts run
	DefaultBudget bool   // the host has neither a stated budget nor a container limit
}

// inspect returns the zero value for a Runner that does not describe itself.
func inspect(r Runner) Inspection {
	if inspected, ok := r.(Inspected); ok {
		return inspected.Inspect()
	}
	return Inspection{}
}
