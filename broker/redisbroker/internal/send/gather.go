package send

import (
	"runtime"
	"time"
)

// How long a sender waits for the callers that it has just answered.
const (
	gatherPerCaller = 5 * time.Microsecond
	gatherLimit     = 200 * time.Microsecond
	gathersPerCall  = 8    // a caller that misses a call loses all its time, so a distant server is worth a longer wait
	gatherYields    = 2000 // the clock of testing/synctest stands still while a goroutine runs
)

// gather lets the callers of the last call join the next one. Otherwise callers that send in a loop split into two groups that take turns, which
// doubles the number of calls. It yields instead of sleeping, because an idle process rounds a timer up to a millisecond.
func (s *sender) gather(answered, waiting int, callTime time.Duration) {
	if answered < 2 {
		return
	}
	timeout := min(max(time.Duration(answered)*gatherPerCaller, callTime/gathersPerCall), gatherLimit)
	began, expected := time.Now(), min(waiting+answered, maxBatch)
	for range gatherYields {
		if s.Waiting() >= expected || time.Since(began) >= timeout {
			return
		}
		runtime.Gosched()
	}
}
