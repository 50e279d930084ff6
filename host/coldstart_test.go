package host

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// startingRunner spends a second of each attempt outside its handler, as on starting an instance.
type startingRunner struct{ fakeRunner }

func (*startingRunner) Run(context.Context, *Invocation) Result {
	time.Sleep(time.Second)
	return Result{Elapsed: time.Microsecond}
}

func TestOnlyTheFirstAttemptsAreTimedWithoutTheirStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &startingRunner{}, MaxReaders: 1}))
		for i, window := range []int{windowMax, 1} {
			b.send("q", "", 1)
			r.until(time.Minute, "a commit", func() bool { return len(b.done("q")) == i+1 })
			if got := r.info("q").Window; got != window {
				t.Errorf("window after attempt %d: got %d, want %d", i+1, got, window)
			}
		}
	})
}
