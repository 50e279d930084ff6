package sdk

import (
	"runtime"
	"strconv"
	"strings"
	"time"

	"parley/sdk/internal/attempt"
)

const (
	longestWorkPoll  = 50 * time.Millisecond
	maxGoroutineDump = 8 << 20
)

var (
	goroutinesBefore int  // when the attempt began
	newestKnown      int  // the highest id of a goroutine that an earlier attempt, or the start, has left
	knowsStart       bool // newestKnown covers the goroutines of the start
)

func init() { attempt.FinishWork = finishWork }

func liveGoroutines() int { return runtime.NumGoroutine() - int(attempt.Dormant.Load()) }

// beginWork precedes a handler.
func beginWork() {
	goroutinesBefore = liveGoroutines()
	if !knowsStart && goroutinesBefore > 1 {
		_, newestKnown = inspectGoroutines()
	}
	knowsStart = true
}

// finishWork waits for the goroutines that a handler has left at work: any in an HTTP call or an SQL statement, and new ones that can run, or
// sleep in the plugin's own code. One that waits on a channel is idle, as a pool's worker is.
func finishWork() {
	for pause := time.Millisecond; ; pause = min(2*pause, longestWorkPoll) {
		if goroutinesBefore > 1 || liveGoroutines() > 1 {
			runtime.Gosched() // for those that only have to return, or have just been given a task
		}
		if attempt.Waiting.Load() > 0 || kept.inStatement {
			time.Sleep(time.Millisecond)
			continue
		}
		if liveGoroutines() <= goroutinesBefore {
			return
		}
		isAtWork, newest := inspectGoroutines()
		if !isAtWork {
			newestKnown = newest
			return
		}
		time.Sleep(pause)
	}
}

// inspectGoroutines reads the runtime's dump, which has the only list of goroutines.
func inspectGoroutines() (isAtWork bool, newest int) {
	dump := make([]byte, 16<<10)
	length := runtime.Stack(dump, true)
	for length == len(dump) && length < maxGoroutineDump {
		dump = make([]byte, 4*length)
		length = runtime.Stack(dump, true)
	}
	for stack := range strings.SplitSeq(string(dump[:length]), "\n\n") {
		number, state, _ := strings.Cut(strings.TrimPrefix(stack, "goroutine "), " [")
		id, _ := strconv.Atoi(number)
		newest = max(newest, id)
		if id > newestKnown && (strings.HasPrefix(state, "runnable") || strings.HasPrefix(state, "sleep") && hasOwnFrame(stack)) {
			isAtWork = true
		}
	}
	return isAtWork, newest
}

func hasOwnFrame(stack string) bool {
	for line := range strings.Lines(stack) {
		if attempt.IsOwn(line) {
			return true
		}
	}
	return false
}
