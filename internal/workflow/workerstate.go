package workflow

import "slices"

// workerState is the part of a position that lets any host take a worker's next reply.
type workerState struct {
	running       []int // steps
	deliveryCount int   // of the message when they began
	mismatchSince int64
}

func (w *workerState) runs(step int) bool { return slices.Contains(w.running, step) }

func (w *workerState) remove(step int) {
	w.running = slices.DeleteFunc(w.running, func(n int) bool { return n == step })
}
