package host

import (
	"cmp"

	"parley/internal/model"
)

// Recorder keeps the statistics, log and failures of one plugin for operators. Its methods are called on the paths of delivery, from many
// goroutines at once: they never block, and must not retain their arguments. One that is a CommitListener is also told of each commit.
type Recorder interface {
	// Ended is called with the result of every attempt, before it is settled.
	Ended(inv *Invocation, res *Result)
	// Refused is called when the broker rejected the effects of an attempt that ended with a commit. res has only its Settlement and Logs.
	Refused(inv *Invocation, res *Result, why error)
	// Logged is called with each log line while its attempt runs.
	Logged(inv *Invocation, line LogLine)
	// Dropped counts log lines that were not passed to Logged.
	Dropped(lines int)
}

// Usage is an attempt's consumption of the limits that Result does not otherwise cover.
type Usage struct {
	Memory                              int64 // bytes of its instance
	HostCalls, Effects, EffectBytes     int
	Output, Reply                       int // bytes; for Output, of the longest stream
	HTTPOpen, HTTPRequest, HTTPResponse int // the most calls that were open at once, and the largest sizes

	TmpBytes int64 // peak usage of /tmp, like TmpFiles
	TmpFiles int
}

// Inspected is a Runner that describes itself in the host's heartbeat.
type Inspected interface {
	// Inspect returns its present state.
	Inspect() Inspection
}

// Inspection is the state of a Runner.
type Inspection struct {
	Limits   model.AttemptLimits
	Memory   int64 // bytes of all its instances
	Breakers []model.OpenBreakers
	Warning  string // what costs it much time, and the remedy; "": nothing
	Waste    string // as in model.MonitorReport

	MemoryHolders string // who has the memory budget, in words; "" unless attempts run
	DefaultBudget bool   // the host has neither a stated budget nor a container limit
}

// Inspect implements Inspected. It describes the current version, with the memory of all versions. The versions share
// their circuit breakers.
func (w Wrapper) Inspect() (all Inspection) {
	if r, ok := w[0].(Inspected); ok {
		all = r.Inspect()
	}
	for r := range wrapped[Inspected](w[1:]) {
		other := r.Inspect()
		all.Memory, all.MemoryHolders = all.Memory+other.Memory, cmp.Or(all.MemoryHolders, other.MemoryHolders)
	}
	return all
}
