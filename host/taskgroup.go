package host

import (
	"sync"
	"time"
)

// taskGroup starts every goroutine of this package, so that Run can wait for all of them.
type taskGroup struct {
	wg sync.WaitGroup
}

// start runs f on a goroutine of its own.
func (g *taskGroup) start(f func()) { g.wg.Go(f) }

// wait returns true when every task has ended, or false when limit has passed before that. While it waits, only a running task may start
// another one.
func (g *taskGroup) wait(limit time.Duration) bool {
	ended := make(chan struct{})
	go func() {
		g.wg.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return true
	case <-time.After(limit):
		return false
	}
}
