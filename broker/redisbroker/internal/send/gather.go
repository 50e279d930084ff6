package send

import (
	"runtime"
	"time"
)

// How long a sender waits for the callers that it has just answered.
const (
	gatherPerCaller = 5 * time.Microsecond
	gatherLimit     = 200 * time.Microsecond
	gatherYields    = 2000 // the clock of testing/synctest stands still while a goroutine runs
)

// gather lets the callers of the last call join the next one. Otherwise callers that send in a loop split into two groups that take turns, which
// doubles the number of calls. It yields instead of sleeping, because an idle process rounds a timer up to a millisecond.
func (s *sender) gather(answered, waiting int) {
	if answered < 2 {
		return
	}
	timeout := min(time.Duration(answered)*gatherPerCaller, gatherLimit)
	began, expected := time.Now(), min(waiting+answered, maxBatch)
	for range gatherYields {
		if s.Waiting() >= expected || time.Since(began) >= timeout {
			return
		}
		runtime.Gosched()
	}
}
