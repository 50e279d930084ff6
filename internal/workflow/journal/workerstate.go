package journal

import "slices"

// WorkerState is the part of a position that lets any host take a worker's next reply.
type WorkerState struct {
	Running       []int // steps
	DeliveryCount int   // of the message when they began
	MismatchSince int64
}

func (w *WorkerState) Runs(step int) bool { return slices.Contains(w.Running, step) }

func (w *WorkerState) Remove(step int) {
	w.Running = slices.DeleteFunc(w.Running, func(n int) bool { return n == step })
}
