package guest

import (
	"context"
	"sync/atomic"
	"time"

	"parley/internal/model"
)

// runningStatement is an SQL statement on its own goroutine. The guest may run between its waits for it.
type runningStatement struct {
	cancel context.CancelFunc
	held   int           // bytes that the account has for its text and parameters
	done   chan struct{} // closed after result and err are set
	result *model.SQLResult
	err    error

	// The rows of a large result go into blocks that the guest's files use too, so they are stored only while the guest waits.
	guestWaits chan struct{} // has a token during a wait
	storesRow  atomic.Bool
}

func (in *instance) startStatement(s *model.SQLStatement) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(in.parent))
	r := &runningStatement{cancel: cancel, done: make(chan struct{}), guestWaits: make(chan struct{}, 1)}
	store, sql := s.Overflow, in.inv.SQL
	s.Overflow = func(ctx context.Context, row [][]byte) error {
		select {
		case <-r.guestWaits:
		case <-ctx.Done():
			return ctx.Err()
		}
		r.storesRow.Store(true)
		defer r.storesRow.Store(false)
		r.guestWaits <- struct{}{}
		return store(ctx, row)
	}
	in.statement = r
	go func() {
		defer close(r.done)
		r.result, r.err = sql.Query(ctx, s)
	}()
}

func (r *runningStatement) hasEnded() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// awaitStatement waits for ms, or with a negative ms to the end, and reports whether the statement has ended. 0 cancels it first.
// The wait counts as the guest's time, but releases its processor.
func (in *instance) awaitStatement(ms int64) bool {
	r := in.statement
	if ms == 0 {
		r.cancel()
	}
	r.guestWaits <- struct{}{}
	if ms > 0 {
		in.ticks += int64(in.block(time.Duration(ms)*time.Millisecond, r.done))
	}
	for ms <= 0 && !r.hasEnded() {
		in.ticks += int64(in.block(in.plugin.opts.Limits.Time, r.done))
	}
	<-r.guestWaits
	for r.storesRow.Load() { // it may need the guest to wait for memory
		in.ticks += int64(in.block(time.Millisecond, r.done))
	}
	return r.hasEnded()
}

// endStatement cancels the statement, if one is still running, and forgets it.
func (in *instance) endStatement() {
	if r := in.statement; r != nil {
		r.cancel()
		<-r.done
		in.statement = nil
		if r.held > 0 {
			in.releaseAfterStatement(r.held)
		}
	}
}

// releaseAfterStatement returns n bytes to the account once no statement is running.
func (in *instance) releaseAfterStatement(n int) {
	if in.statement != nil {
		in.statement.held += n
	} else {
		in.memory.countBuffers(-int64(n))
	}
}
