package guest

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/testkit/redistest"
)

// TestGuestsUseEveryProcessor checks that they need no spare one, and that waiting guests are served in order.
func TestGuestsUseEveryProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all processors
		most := runtime.GOMAXPROCS(0)
		for range most {
			all.acquire()
		}
		order := make(chan int, 3)
		for i := range cap(order) {
			go func() {
				all.acquire()
				order <- i
			}()
			synctest.Wait()
		}
		if len(order) > 0 || !all.contended() {
			t.Fatalf("more than %d turns are out", most)
		}
		for i := range cap(order) {
			all.release()
			if got := <-order; got != i {
				t.Errorf("turn %d went to %d", i, got)
			}
		}
		for range most {
			all.release()
		}
		if all.used != 0 || all.contended() {
			t.Errorf("%d turns are out at the end", all.used)
		}
	})
}

// TestOneStartLeavesRoomForOthers: half of the processors start instances, and a start that takes long makes room for the next.
func TestOneStartLeavesRoomForOthers(t *testing.T) {
	most := max(1, runtime.GOMAXPROCS(0)/2)
	clocks := make([]clock, most)
	for i := range clocks {
		c := &clocks[i]
		c.plugin = &Plugin{}
		c.begin(context.Background(), 0, 0)
		defer c.endBusy()
		c.awaitStart(&starters)
		defer c.endStart()
	}
	started := make(chan struct{})
	go func() {
		next := &clock{}
		next.awaitStart(&starters)
		next.endStart()
		close(started)
	}()
	redistest.Eventually(t, "one start more than may be at once waits", starters.contended)
	c := &clocks[0]
	c.shareProcessor(c.started + shortRun - 1)
	if !starters.contended() {
		t.Error("a start made room before its time")
	}
	c.shareProcessor(c.started + shortRun)
	<-started
}

// TestAGuestTakesATurnWhenItRunsForLong: a short attempt needs none, a long one keeps its own until others wait, and it has none while it
// waits for the host or has ended.
func TestAGuestTakesATurnWhenItRunsForLong(t *testing.T) {
	c := &clock{plugin: &Plugin{}}
	c.begin(context.Background(), 0, 0)
	defer c.endBusy()
	has := func(what string, want bool) {
		t.Helper()
		if got := c.processorSince != 0; got != want {
			t.Errorf("%s: it has a turn: %v", what, got)
		}
	}
	c.shareProcessor(c.started + shortRun - 1)
	has("after a short time", false)
	c.shareProcessor(c.started + shortRun)
	has("after a long time", true)
	first := c.processorSince
	c.shareProcessor(first + int64(time.Hour))
	if c.processorSince != first {
		t.Error("it gave its turn up, and nobody wants one")
	}
	c.beginWait()
	has("while it waits for the host", false)
	c.shareProcessor(c.started + shortRun)
	c.endBusy()
	has("when it has ended", false)
	if allProcessors.contended() {
		t.Error("somebody waits at the end")
	}
}

// TestALongTurnGoesToWhoWaits, and comes back when that one is done.
func TestALongTurnGoesToWhoWaits(t *testing.T) {
	for range allProcessors.most() - 1 { // all turns but one
		allProcessors.acquire()
		defer allProcessors.release()
	}
	c := &clock{plugin: &Plugin{}}
	c.begin(context.Background(), 0, 0)
	defer c.endBusy()
	c.shareProcessor(c.started + shortRun)
	served := false
	go func() {
		allProcessors.acquire()
		served = true
		allProcessors.release()
	}()
	redistest.Eventually(t, "another guest that wants a turn", allProcessors.contended)
	c.shareProcessor(c.processorSince + processorShare - 1)
	if !allProcessors.contended() {
		t.Error("it gave its turn up before its time")
	}
	c.shareProcessor(c.processorSince + processorShare)
	if !served || c.processorSince == 0 {
		t.Errorf("the other had its turn: %v; it has one again: %v", served, c.processorSince != 0)
	}
}
