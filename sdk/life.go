//go:build !wasip1

package sdk

import "sync"

// life records whether a unit has ended. No goroutine can end it between enter and leave.
type life struct {
	mu   sync.Mutex
	over bool
}

func (l *life) enter() bool {
	l.mu.Lock()
	if l.over {
		l.mu.Unlock()
		return false
	}
	return true
}

func (l *life) leave() { l.mu.Unlock() }

func (l *life) end() {
	l.mu.Lock()
	l.over = true
	l.mu.Unlock()
}

// hasWorkLeft is false outside a plugin, where there is no instance to replace.
func hasWorkLeft() bool { return false }

// A test's goroutines are not the handler's, so outside a plugin nothing waits for them.
func beginWork()  {}
func finishWork() {}
