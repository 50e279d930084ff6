package hostcmd

import (
	"bytes"
	"io"
	"sync/atomic"
	"time"
)

const (
	backlogLines = 10_000
	unreadOutput = time.Second // output that takes no line for so long has no reader
)

// backlog keeps dev running when nobody reads its output. A slow reader gets every line; while there is none, new lines are dropped.
type backlog struct {
	lines   chan []byte
	written atomic.Int64
	dropped atomic.Int64 // since the last line that was written
	closing chan struct{}
	done    chan struct{}
}

func newBacklog(w io.Writer, warn func(string, ...any)) *backlog {
	b := &backlog{lines: make(chan []byte, backlogLines), closing: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(b.done)
		for line := b.next(); line != nil; line = b.next() {
			_, _ = w.Write(line) // dev goes on without its output
			b.written.Add(1)
			if n := b.dropped.Swap(0); n > 0 {
				warn("output was dropped, because nothing read it", "lines", n)
			}
		}
	}()
	return b
}

// next returns nil after the last line.
func (b *backlog) next() []byte {
	select {
	case line := <-b.lines:
		return line
	case <-b.closing:
	}
	if len(b.lines) == 0 {
		return nil
	}
	return <-b.lines
}

// Write implements io.Writer.
func (b *backlog) Write(line []byte) (int, error) {
	if len(line) == 0 {
		return 0, nil
	}
	if b.dropped.Load() == 0 {
		select {
		case b.lines <- bytes.Clone(line):
			return len(line), nil
		case <-time.After(unreadOutput):
		}
	}
	b.dropped.Add(1)
	return len(line), nil
}

// close writes the remaining lines for as long as they are read.
func (b *backlog) close() {
	close(b.closing)
	for before := int64(-1); b.written.Load() != before; {
		before = b.written.Load()
		select {
		case <-b.done:
		case <-time.After(unreadOutput):
		}
	}
}
