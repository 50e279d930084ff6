//go:build !wasip1

package flow

// enterTimeline does nothing in a native program, whose clock and random numbers other goroutines share.
func (*Workflow) enterTimeline() {}
