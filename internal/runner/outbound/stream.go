package outbound

import (
	"cmp"
	"errors"
	"time"

	"parley/internal/model"
)

// stallTime is how long a handler must have waited for a chunk before its giving up counts as an outage. A reader that is one chunk ahead
// also waits when the handler has merely read enough.
const stallTime = 100 * time.Millisecond

// maxChunk keeps the memory that a streaming handler needs from depending on how far the host happens to have read ahead.
const maxChunk = 1 << 20

// errRestUnwanted is why a call is cancelled whose handler has its status and needs no more of its body. The destination did nothing wrong.
var errRestUnwanted = errors.New("the handler needs no more of the body")

// reading is how far a handler has read a response that it streams.
type reading struct {
	streams      bool
	headersSeen  bool
	taken        int       // bytes of the body
	offered      int       // length of the chunk that did not fit the handler's buffer
	waitingSince time.Time // since when it has been waiting for a chunk; zero: it is not
}

// Streams reports whether the handler reads the body of c in chunks.
func (c *Call) Streams() bool { return c.streams }

// received returns the response as far as it has arrived, or nil, and whether the call has ended.
func (c *Call) received() (resp *model.HTTPResponse, ended bool) {
	select {
	case <-c.done:
		return c.resp, true
	default:
		return c.arrival.current(), false
	}
}

// Head returns the response of a call that streams once Next has reported its headers, and otherwise nil. Its body may be incomplete.
func (c *Call) Head() *model.HTTPResponse {
	if !c.headersSeen {
		return nil
	}
	resp, _ := c.received()
	return resp
}

// Next is Poll, except that for a call that streams it also returns the incomplete response: once for its headers, and then while a chunk is unread.
func (s *Session) Next(c *Call) (*model.HTTPResponse, error) {
	if !c.streams {
		return s.Poll(c)
	}
	c.waited = true
	switch resp, ended := c.received(); {
	case resp != nil && !c.headersSeen:
		c.headersSeen = true
		s.observe(c, resp, nil)
		return resp, nil
	case resp != nil && resp.Offset+len(resp.Body) > c.taken:
		return resp, nil
	case ended:
		return s.Poll(c)
	}
	return nil, nil
}

// Chunk makes c stream, and returns the next unread bytes of its body. If they are more than room, the next call returns the same ones.
func (s *Session) Chunk(c *Call, room int) []byte {
	if !c.streams {
		c.streams = true
		c.arrival.update(func() { c.arrival.changed = s.finished })
		c.arrival.tell(func() { c.arrival.wantedWhole = false })
	}
	resp := c.Head()
	if resp == nil {
		return nil
	}
	chunk := resp.Body[c.taken-resp.Offset:]
	chunk = chunk[:cmp.Or(c.offered, min(len(chunk), maxChunk))]
	switch {
	case len(chunk) > room:
		c.offered = len(chunk)
	case len(chunk) > 0:
		c.taken, c.offered, c.waitingSince = c.taken+len(chunk), 0, time.Time{}
		c.arrival.tell(func() { c.arrival.consumed = c.taken })
	case c.waitingSince.IsZero():
		c.waitingSince = time.Now()
	}
	return chunk
}

// awaited reports whether the handler is waiting for the response of c, or has been waiting for its next chunk for at least long.
func (c *Call) awaited(long time.Duration) bool {
	if u := c.upload; u != nil && !u.ended && !c.headersSeen && !c.seen {
		return u.blocked || u.expecting.Load() // otherwise the server is waiting for the handler
	}
	if c.seen || !c.waited {
		return false
	}
	return !c.headersSeen || !c.waitingSince.IsZero() && time.Since(c.waitingSince) >= long
}
