package host

import (
	"context"
	"errors"
	"iter"
	"time"

	"parley/internal/model"
)

// Wrapper is embedded by a Runner that wraps others, the current version first. It passes on Digest, Close and every optional interface
// that the host looks for, so the wrapping Runner needs only Run and the methods that it changes.
type Wrapper []Runner

// wrapped yields the runners of w that implement T.
func wrapped[T any](w Wrapper) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, r := range w {
			if t, ok := r.(T); ok && !yield(t) {
				return
			}
		}
	}
}

// Digest is that of the current version.
func (w Wrapper) Digest() string { return w[0].Digest() }

// Close closes all runners. To keep one, close only the others and drop the wrapper.
func (w Wrapper) Close(ctx context.Context) (err error) {
	for _, r := range w {
		err = errors.Join(err, r.Close(ctx))
	}
	return err
}

// MakeSpare implements Spared.
func (w Wrapper) MakeSpare(ctx context.Context) {
	for r := range wrapped[Spared](w) {
		r.MakeSpare(ctx)
	}
}

// Spares implements Spared by summing over the runners.
func (w Wrapper) Spares() (made, taken int64) {
	for r := range wrapped[Spared](w) {
		m, t := r.Spares()
		made, taken = made+m, taken+t
	}
	return made, taken
}

// CloseIdle implements IdleCloser.
func (w Wrapper) CloseIdle(keep int) {
	for _, r := range w {
		closeIdle(r, keep)
	}
}

// CloseUnused implements WarmPool.
func (w Wrapper) CloseUnused(idle time.Duration) {
	for r := range wrapped[WarmPool](w) {
		r.CloseUnused(idle)
	}
}

// MaxAttempts implements Bounded by delegating to the current version.
func (w Wrapper) MaxAttempts() int {
	if r, ok := w[0].(Bounded); ok {
		return r.MaxAttempts()
	}
	return 0
}

// WaitingForMemory reports whether an attempt of any runner waits for room in the memory budget.
func (w Wrapper) WaitingForMemory() bool {
	for r := range wrapped[memoryWaiter](w) {
		if r.WaitingForMemory() {
			return true
		}
	}
	return false
}

// CallsOut implements Caller: it reports whether any runner does.
func (w Wrapper) CallsOut() bool {
	for r := range wrapped[Caller](w) {
		if r.CallsOut() {
			return true
		}
	}
	return false
}

// Instances implements Pooled by summing over the runners.
func (w Wrapper) Instances() (idle, busy int) {
	for r := range wrapped[Pooled](w) {
		i, b := r.Instances()
		idle, busy = idle+i, busy+b
	}
	return idle, busy
}

// Compilation implements Compiled by delegating to the current version.
func (w Wrapper) Compilation() *Compilation {
	if r, ok := w[0].(Compiled); ok {
		return r.Compilation()
	}
	return nil
}

// IsIsolated implements Isolated. It is false with several versions, because comparing them would count attempts that the host discards.
func (w Wrapper) IsIsolated() bool {
	r, ok := w[0].(Isolated)
	return len(w) == 1 && ok && r.IsIsolated()
}

// Version implements Versioned by delegating to the first runner.
func (w Wrapper) Version(inv *Invocation) string {
	if r, ok := w[0].(Versioned); ok {
		return r.Version(inv)
	}
	return w.Digest()
}

// Refused implements Versioned by delegating to the first runner.
func (w Wrapper) Refused(u *model.Unit) {
	if r, ok := w[0].(Versioned); ok {
		r.Refused(u)
	}
}

// JobTrial returns what counts the jobs of the first runner's canary, or nil. Only the host calls it.
func (w Wrapper) JobTrial() *JobTrial {
	if r, ok := w[0].(jobJudge); ok {
		return r.JobTrial()
	}
	return nil
}
