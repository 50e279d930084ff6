package guest

import (
	"context"
	"runtime"
	"testing"
	"time"
)

// TestABusyGuestIsCountedWhileItRuns: a guest counts while it runs, and no longer, however its attempt ends. One that counted for ever
// would make all others give up their processor at each checkpoint.
func TestABusyGuestIsCountedWhileItRuns(t *testing.T) {
	before := busy.Load()
	c := &clock{plugin: &Plugin{}}
	for range 2 { // an instance starts, and then runs
		c.begin(context.Background(), 0, 0)
	}
	if n := busy.Load() - before; n != 1 {
		t.Errorf("%d are counted while one runs", n)
	}
	c.endBusy()
	c.endBusy()
	if n := busy.Load() - before; n != 0 {
		t.Errorf("%d are counted while none runs", n)
	}
}

// TestOnlyAGuestThatRunsForLongGivesWay where guests have all processors.
func TestOnlyAGuestThatRunsForLongGivesWay(t *testing.T) {
	others := int32(runtime.GOMAXPROCS(0))
	busy.Add(others)
	defer busy.Add(-others)
	c := &clock{plugin: &Plugin{}}
	c.begin(t.Context(), 0, 0)
	defer c.endBusy()
	if c.resumed = c.shareProcessor(c.started + shortRun - 1); c.givesWay() {
		t.Error("it gives way within its short run")
	}
	c.shareProcessor(c.started + shortRun)
	if c.givesWay() {
		t.Error("it gives way within its short run because it holds a processor, as it does beside rivals")
	}
	if c.resumed++; !c.givesWay() {
		t.Error("it does not give way after its short run")
	}
	if c.yielded = c.resumed - minYieldInterval + 1; c.givesWay() {
		t.Error("it gives way again before minYieldInterval has passed")
	}
	c.resumeAfterYield(c.resumed + int64(time.Second))
	if c.resumed += processorShare - 1; !c.givesWay() {
		t.Error("after a long wait, a handler runs for longer than minYieldInterval")
	}
	if c.startsOn = &growers; c.givesWay() {
		t.Error("after a long wait, a start gives way before processorShare has passed")
	}
	if c.resumed++; !c.givesWay() {
		t.Error("after a long wait, a start runs for longer than processorShare")
	}
}
