// Package joboutput stores the output of an attempt at a job in the background, so that its handler never waits for Redis.
package joboutput

import (
	"context"
	"errors"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	// batchInterval is the least time between two small appends.
	batchInterval = 20 * time.Millisecond
	retryInterval = 200 * time.Millisecond
)

// Store makes one append, and returns its error or else its answer.
type Store func(context.Context, broker.JobAppend) error

// Writer appends chunks in order. It is safe for concurrent use.
type Writer struct {
	store   Store
	ctx     context.Context
	cancel  context.CancelFunc
	written chan struct{}
	closing chan struct{}
	done    chan struct{}
	err     error // may be read once done is closed

	mu       sync.Mutex // guards the fields below
	pending  []byte
	accepted int
	last     *broker.JobAppend // set by Close
}

// NewWriter returns a Writer that works until it is closed or ctx ends.
func NewWriter(ctx context.Context, store Store) *Writer {
	w := &Writer{store: store, written: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan struct{})}
	w.ctx, w.cancel = context.WithCancel(ctx)
	go func() {
		defer close(w.done)
		defer w.cancel()
		w.err = w.run()
	}()
	return w
}

// Append copies chunk. It keeps just enough beyond the job's limit for the broker to mark the output as truncated.
func (w *Writer) Append(chunk []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	chunk = chunk[:min(len(chunk), model.MaxJobOutput+1-w.accepted)]
	w.pending, w.accepted = append(w.pending, chunk...), w.accepted+len(chunk)
	sleep.Wake(w.written)
}

// Close waits until all is stored. The last append has the flags of last. If ctx ends first, Close may be called again.
func (w *Writer) Close(ctx context.Context, last broker.JobAppend) error {
	w.mu.Lock()
	if w.last == nil {
		w.last = &last
		close(w.closing)
	}
	w.mu.Unlock()
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return broker.ErrUnreachable.With("the job's output was not stored in time")
	}
}

func (w *Writer) take() (next broker.JobAppend, isLast bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	size := min(len(w.pending), model.MaxJobOutputChunk)
	if isLast = w.last != nil && size == len(w.pending); isLast {
		next = *w.last
	}
	next.Chunk, w.pending = w.pending[:size], w.pending[size:]
	return next, isLast
}

func (w *Writer) run() error {
	for sequence := int64(1); w.ctx.Err() == nil; {
		next, isLast := w.take()
		if len(next.Chunk) == 0 && !isLast {
			w.wait(w.written, nil)
			continue
		}
		next.Sequence = sequence
		sequence++
		if err := w.storeWithRetries(next); err != nil || isLast {
			return err
		}
		if len(next.Chunk) < model.MaxJobOutputChunk {
			w.wait(nil, time.After(batchInterval))
		}
	}
	return w.ctx.Err()
}

func (w *Writer) wait(written <-chan struct{}, timeout <-chan time.Time) {
	select {
	case <-written:
	case <-timeout:
	case <-w.closing:
	case <-w.ctx.Done():
	}
}

func (w *Writer) storeWithRetries(next broker.JobAppend) error {
	for {
		err := w.store(w.ctx, next)
		if errors.Is(err, broker.ErrJobDataSize) { // readers see that it is truncated, and the job goes on
			return nil
		}
		if !model.Unanswered(err) || !sleep.For(w.ctx, retryInterval) {
			return err
		}
	}
}
