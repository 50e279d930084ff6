package outbound

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"parley/host"
)

// wholeBodyTime is how long a response is withheld from a streaming handler, in case it completes. Most end sooner: they wake it only once,
// and their connection is reused even if it reads no body.
const wholeBodyTime = 5 * time.Millisecond

// arrival is the part of a response that has arrived. The host reads ahead of the handler, up to limits.http_response, so a slow handler
// does not run into limits.http_time.
type arrival struct {
	mu      sync.Mutex
	resp    host.HTTPResponse
	visible bool
	changed chan<- struct{} // nil unless the handler streams

	consumed    int           // bytes of the body that the handler has read
	wantedWhole bool          // the handler has asked for the response without streaming
	progress    chan struct{} // signals a change of consumed or wantedWhole; nil without Rules.LimitUnread
}

func notify(changed chan<- struct{}) {
	select {
	case changed <- struct{}{}:
	default:
	}
}

func (a *arrival) update(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if change(); a.visible {
		notify(a.changed)
	}
}

// current returns nil before the headers.
func (a *arrival) current() *host.HTTPResponse {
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
	notify(a.progress)
}

// awaitHandler calls ready under the lock until it returns true, or ctx ends.
func (a *arrival) awaitHandler(ctx context.Context, ready func() bool) {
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
func (a *arrival) dropConsumed(ctx context.Context, resp *host.HTTPResponse, limit int) error {
	a.update(func() { a.resp, a.visible = *resp, true })
	var n int
	a.awaitHandler(ctx, func() bool {
		n = a.consumed - resp.Offset
		return n > 0
	})
	switch {
	case n > 0:
		// The rest is copied, because the handler's goroutine may still be reading the old array.
		resp.Body, resp.Offset = slices.Clone(resp.Body[n:]), resp.Offset+n
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded): // not an outage: the server was waiting for the handler
		return fmt.Errorf("%w: more than %d bytes of the response were unread (limits.http_response) when the call reached limits.http_time; "+
			"read sooner, or raise either limit", ErrTooLarge, limit)
	}
	return ctx.Err()
}

// read appends body to resp until it ends, fails or has more than limit bytes. If only unread bytes count, it waits for the handler at the limit.
func (a *arrival) read(ctx context.Context, resp *host.HTTPResponse, body io.Reader, limit int) (tooLarge bool, err error) {
	a.update(func() { a.resp = *resp })
	defer time.AfterFunc(wholeBodyTime, func() { a.update(func() { a.visible = true }) }).Stop()
	for {
		data := resp.Body
		if len(data) == cap(data) {
			data = slices.Grow(data, min(max(len(data), 512), limit-len(data)+1))
		}
		n, err := body.Read(data[len(data):min(cap(data), limit+1)])
		resp.Body = data[:len(data)+n]
		if len(resp.Body) > limit {
			if !a.mayExceedLimit(ctx) {
				resp.Body = resp.Body[:limit]
				return true, nil
			}
			if err := a.dropConsumed(ctx, resp, limit); err != nil {
				return false, err
			}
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
