package flow

import (
	"crypto/sha256"
	oldrand "math/rand"
	"math/rand/v2"
	"runtime/debug"
	"time"
)

// Package build patches time and math/rand to implement these interfaces. It recognizes an SDK that uses them by this file's name.
type (
	patchedClock interface {
		SetParleyClock(func() (milliseconds int64, replays bool))
	}
	patchedRandom interface {
		SetParleyRandom(func() (number uint64, replays bool))
	}
)

type timeline struct {
	globalRandom rand.Source // stands in for that of package rand
}

// onTimeline is the function that runs, or ran last. A plugin has one thread.
var onTimeline *Workflow

func (w *Workflow) enterTimeline() { onTimeline = w }

func init() {
	if patched, isPatched := any(time.UTC).(patchedClock); isPatched {
		patched.SetParleyClock(replayedTime)
	}
	for _, generator := range []any{(*rand.Rand)(nil), (*oldrand.Rand)(nil)} {
		if patched, isPatched := generator.(patchedRandom); isPatched {
			patched.SetParleyRandom(replayedRandom)
		}
	}
}

// isOnTimeline reports whether the caller is a workflow's own code, outside its steps. See markGoroutine.
func isOnTimeline() bool {
	if onTimeline == nil || onTimeline.state != running {
		return false
	}
	isMarked := debug.SetPanicOnFault(false)
	debug.SetPanicOnFault(isMarked)
	return isMarked
}

func replayedTime() (milliseconds int64, replays bool) {
	if !isOnTimeline() {
		return 0, false
	}
	return onTimeline.clock, true
}

// replayedRandom has a stream of its own, so that a library's draws do not shift Workflow.Random.
func replayedRandom() (number uint64, replays bool) {
	if !isOnTimeline() {
		return 0, false
	}
	w := onTimeline
	if w.globalRandom == nil {
		w.globalRandom = rand.NewChaCha8(sha256.Sum256([]byte("global " + w.seed)))
	}
	return w.globalRandom.Uint64(), true
}
