package outbound

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

// wholeBodyTime is how long a response is withheld from a streaming handler, in case it completes. Most end sooner: they wake it only once,
// and their connection is reused even if it reads no body.
const wholeBodyTime = 5 * time.Millisecond

// smallBuffer is the size up to which a buffer does not count towards Memory.
const smallBuffer = 64 << 10

// arrival is the part of a response that has arrived. The host reads ahead of the handler, up to limits.http_response, so a slow handler
// does not run into limits.http_time.
type arrival struct {
	mu      sync.Mutex
	resp    model.HTTPResponse
	visible bool
	changed chan<- struct{} // nil unless the handler streams

	consumed    int           // bytes of the body that the handler has read
	wantedWhole bool          // the handler has asked for the response without streaming
	progress    chan struct{} // signals a change of consumed or wantedWhole; nil without Rules.LimitUnread

	// These belong to the call's goroutine until it is done.
	timer        *callTimer
	memory       Memory // may be nil
	held         int    // bytes of memory
	rejectedSize int    // the Content-Length that was above the limit
}

func (a *arrival) update(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if change(); a.visible {
		sleep.Wake(a.changed)
	}
}

// current returns nil before the headers.
func (a *arrival) current() *model.HTTPResponse {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.visible {
		return nil
	}
	return new(a.resp)
}

// tell records what the handler has done, and wakes read.
func (a *arrival) tell(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	sleep.Wake(a.progress)
}

// awaitHandler calls ready under the lock until it returns true, or ctx ends.
func (a *arrival) awaitHandler(ctx context.Context, ready func() bool) {
	defer a.timer.pauseForHandler()()
	for {
		a.mu.Lock()
		isReady := ready()
		a.mu.Unlock()
		if isReady {
			return
		}
		select {
		case <-a.progress:
		case <-ctx.Done():
			return
		}
	}
}

// mayExceedLimit reports whether only unread bytes count. It may have to wait, because a handler chooses to stream after it has started the call.
func (a *arrival) mayExceedLimit(ctx context.Context) (streams bool) {
	if a.progress == nil {
		return false
	}
	a.awaitHandler(ctx, func() bool {
		streams = a.changed != nil && !a.wantedWhole
		return streams || a.wantedWhole
	})
	return streams
}

// dropConsumed waits until the handler has read some of the body, and removes that from resp.
func (a *arrival) dropConsumed(ctx context.Context, resp *model.HTTPResponse, limit int) error {
	a.update(func() { a.resp, a.visible = *resp, true })
	var n int
	a.awaitHandler(ctx, func() bool {
		n = a.consumed - resp.Offset
		return n > 0
	})
	switch {
	case n > 0:
		resp.Body, resp.Offset = resp.Body[n:], resp.Offset+n
		return nil
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded): // not an outage: the server was waiting for the handler
		return tooLarge("http_response", "more than %d bytes of the response were unread (limits.http_response) when the call reached limits.http_time; "+
			"read sooner, or raise either limit", limit)
	}
	return ctx.Err()
}

// enlarge copies the body to an array with room for more, up to most bytes. The handler's goroutine may still be reading the old one.
func (a *arrival) enlarge(ctx context.Context, resp *model.HTTPResponse, most int) error {
	size := min(max(2*(resp.Offset+len(resp.Body)), 512), most)
	if a.memory != nil && size > max(a.held, smallBuffer) {
		defer a.timer.pause()()
		if err := a.memory.Hold(ctx, size-a.held); err != nil {
			return err
		}
		a.held = size
	}
	resp.Body = append(make([]byte, 0, size), resp.Body...)
	return nil
}

// read appends body to resp until it ends, fails or has more than wholeLimit bytes. If only unread bytes count, it waits for the handler at limit instead.
func (a *arrival) read(ctx context.Context, resp *model.HTTPResponse, body io.Reader, limit, wholeLimit int) (isTooLarge bool, err error) {
	a.update(func() { a.resp = *resp })
	defer time.AfterFunc(wholeBodyTime, func() { a.update(func() { a.visible = true }) }).Stop()
	for {
		if len(resp.Body) == cap(resp.Body) {
			if err := a.enlarge(ctx, resp, limit+1); err != nil {
				return false, err
			}
		}
		data := resp.Body
		n, err := body.Read(data[len(data):cap(data)])
		a.timer.progressed()
		resp.Body = data[:len(data)+n]
		switch {
		case len(resp.Body) <= limit:
		case a.mayExceedLimit(ctx):
			if err := a.dropConsumed(ctx, resp, limit); err != nil {
				return false, err
			}
		case limit < wholeLimit:
			limit = wholeLimit
		default:
			resp.Body = resp.Body[:limit]
			return true, nil
		}
		switch {
		case err == io.EOF:
			return false, nil
		case err != nil:
			return false, err
		}
		a.update(func() { a.resp = *resp })
	}
}
