//go:build !wasip1

package flow

type timeline struct{}

// enterTimeline does nothing in a native program, whose clock and random numbers other goroutines share.
func (timeline) enterTimeline() {}
