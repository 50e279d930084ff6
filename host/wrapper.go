package host

import (
	"cmp"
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
func (w Wrapper) MaxAttempts() int { return maxAttempts(w[0]) }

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

// Inspect implements Inspected. It describes the current version, with the instances of all. The versions share their circuit breakers.
func (w Wrapper) Inspect() Inspection {
	all := inspect(w[0])
	for _, r := range w[1:] {
		other := inspect(r)
		all.IsIsolated = false // comparing versions would count attempts that the host discards
		all.CallsOut, all.WaitsForMemory = all.CallsOut || other.CallsOut, all.WaitsForMemory || other.WaitsForMemory
		all.Idle, all.Busy, all.Memory = all.Idle+other.Idle, all.Busy+other.Busy, all.Memory+other.Memory
		all.SparesMade, all.SparesTaken = all.SparesMade+other.SparesMade, all.SparesTaken+other.SparesTaken
		all.MemoryHolders = cmp.Or(all.MemoryHolders, other.MemoryHolders)
	}
	return all
}
