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
	newestKnown int  // the highest id of a goroutine that an earlier attempt, or the start, may have left
	knowsStart  bool // newestKnown covers the goroutines of the start
)

func init() { attempt.FinishWork = finishWork }

func liveGoroutines() int { return runtime.NumGoroutine() - int(attempt.Dormant.Load()) }

// beginWork precedes a handler.
func beginWork() {
	if !knowsStart {
		noteStart()
	}
}

func noteStart() {
	if knowsStart = true; liveGoroutines() > 1 {
		newestKnown = nextGoroutineID()
	}
}

// finishWork waits for the goroutines that a handler has left at work: any in an HTTP call or an SQL statement, and new ones that can run, or
// sleep in the plugin's own code. One that waits on a channel is idle, as a pool's worker is.
func finishWork() {
	for pause := time.Millisecond; ; pause = min(2*pause, longestWorkPoll) {
		if liveGoroutines() > 1 {
			runtime.Gosched() // for those that only have to return, or have just been given a task
		}
		if attempt.Waiting.Load() > 0 || kept.inStatement {
			time.Sleep(time.Millisecond)
			continue
		}
		if liveGoroutines() <= 1 {
			return
		}
		newest := nextGoroutineID()
		if hasStartedNone := newest == newestKnown+1; hasStartedNone || !hasGoroutineAtWork() {
			newestKnown = newest
			return
		}
		time.Sleep(pause)
	}
}

// nextGoroutineID uses up an id. With one thread they are consecutive, so it shows cheaply whether any goroutine has been started.
func nextGoroutineID() int {
	found := make(chan int, 1)
	go func() {
		var head [32]byte
		id, _ := parseGoroutine(string(head[:runtime.Stack(head[:], false)]))
		found <- id
	}()
	return <-found
}

func parseGoroutine(stack string) (id int, state string) {
	number, state, _ := strings.Cut(strings.TrimPrefix(stack, "goroutine "), " [")
	id, _ = strconv.Atoi(number)
	return id, state
}

// hasGoroutineAtWork reads the runtime's dump, which has the only list of goroutines.
func hasGoroutineAtWork() bool {
	dump := make([]byte, 16<<10)
	length := runtime.Stack(dump, true)
	for length == len(dump) && length < maxGoroutineDump {
		dump = make([]byte, 4*length)
		length = runtime.Stack(dump, true)
	}
	for stack := range strings.SplitSeq(string(dump[:length]), "\n\n") {
		id, state := parseGoroutine(stack)
		if id > newestKnown && (strings.HasPrefix(state, "runnable") || strings.HasPrefix(state, "sleep") && hasOwnFrame(stack)) {
			return true
		}
	}
	return false
}

func hasOwnFrame(stack string) bool {
	for line := range strings.Lines(stack) {
		if attempt.IsOwn(line) {
			return true
		}
	}
	return false
}
