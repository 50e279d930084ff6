package host

import "parley/broker"

// Recorder keeps the statistics, log and failures of one plugin for operators. Its methods are called on the paths of delivery, from many
// goroutines at once: they never block, and keep nothing of what they are given.
type Recorder interface {
	// Ended is told the result of every attempt, before it is settled.
	Ended(inv *Invocation, res *Result)
	// Refused is told that the broker rejected the effects of an attempt that ended with a commit. res has only its Settlement and Logs.
	Refused(inv *Invocation, res *Result, why error)
	// Logged is told a line while its attempt runs.
	Logged(inv *Invocation, line LogLine)
	// Dropped counts lines that Logged was not told.
	Dropped(lines int)
}

// Usage is how much an attempt used of the limits that the rest of its Result does not show.
type Usage struct {
	Memory                              int64 // bytes of its instance
	HostCalls, Effects, EffectBytes     int
	Output, Reply                       int // bytes; Output of its longest stream
	HTTPOpen, HTTPRequest, HTTPResponse int // the most calls that were open at once, and the largest sizes

	TmpBytes int64 // the most that /tmp held at once, as is TmpFiles
	TmpFiles int
}

// Inspected is a Runner that describes itself in the host's heartbeat.
type Inspected interface {
	// Inspect returns its present state.
	Inspect() Inspection
}

// Inspection is the state of a Runner.
type Inspection struct {
	Limits   broker.AttemptLimits
	Memory   int64 // bytes of all its instances
	Breakers []broker.OpenBreakers
}

// Inspect implements Inspected, by the current version and the memory of all. The versions share their circuit breakers.
func (w Wrapper) Inspect() (all Inspection) {
	if r, ok := w[0].(Inspected); ok {
		all = r.Inspect()
	}
	for r := range wrapped[Inspected](w[1:]) {
		all.Memory += r.Inspect().Memory
	}
	return all
}

// recordRefusal corrects the record of an attempt whose commit the broker rejected.
func (m *monitor) recordRefusal(f *finished, res *broker.SettleResult) {
	if m.recorder != nil && res.Consequence == broker.Refused {
		inv := Invocation{Queue: m.queue, Unit: f.settlement.Unit, Attempt: attemptNumber(f.settlement.Unit), Digest: f.digest}
		m.recorder.Refused(&inv, &Result{Settlement: f.settlement, Logs: f.logs}, res.Err)
	}
}
