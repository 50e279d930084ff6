package client

import (
	"context"
	"io"
	"time"

	"parley/api"
)

// flushEvery is how long a line from a pipe may wait for its batch to fill.
const flushEvery = 50 * time.Millisecond

// flushingReader reads from a stream that may stay open and silent. It calls flush at each tick while it waits, and stops when ctx ends.
// It must not be used after an error.
type flushingReader struct {
	ctx   context.Context
	in    io.Reader
	ticks <-chan time.Time
	flush func() error
}

// Read implements io.Reader.
func (r flushingReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, api.ErrInterrupted
	}
	// A read of standard input cannot be cancelled and may outlive this call, so it has its own buffer.
	buf, done := make([]byte, len(p)), make(chan error, 1)
	go func() {
		n, err := r.in.Read(buf)
		buf = buf[:n]
		done <- err
	}()
	for {
		select {
		case err := <-done:
			return copy(p, buf), err
		case <-r.ticks:
			if err := r.flush(); err != nil {
				return 0, err
			}
		case <-r.ctx.Done():
			select { // keep bytes that have just left the pipe
			case err := <-done:
				return copy(p, buf), err
			case <-time.After(5 * flushEvery):
				return 0, api.ErrInterrupted
			}
		}
	}
}
