package journal

import "slices"

// WorkerState is the part of a position that lets any host take a worker's next reply.
type WorkerState struct {
	Running       []int // command numbers of the steps that the worker is running
	DeliveryCount int   // the message's delivery count when those steps began
	MismatchSince int64 // since when the worker's code has not matched the journal, in Unix milliseconds, or 0
}

// Runs reports whether the worker is running the step with that command number.
func (w *WorkerState) Runs(step int) bool { return slices.Contains(w.Running, step) }

// Remove marks the step with that command number as no longer running.
func (w *WorkerState) Remove(step int) {
	w.Running = slices.DeleteFunc(w.Running, func(n int) bool { return n == step })
}
