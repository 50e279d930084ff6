package outbound

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"sync"
	"sync/atomic"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	// wholeRequest is the longest written body that is sent whole. Such a request has a Content-Length, can be repeated on a new connection,
	// and is complete for interceptors.
	wholeRequest = 1 << 20
	// uploadWindow is how far the handler may write ahead of the server after that.
	uploadWindow = 256 << 10
	// UploadMemory is the most memory that a call of Session.Upload needs for its request.
	UploadMemory = wholeRequest + 2*uploadWindow
)

// upload is a request body that the handler writes in pieces.
type upload struct {
	length int64 // -1: unknown

	// These belong to the handler's goroutine.
	unsent   *model.HTTPRequest // nil once the call is launched
	headSize int                // of the URL and headers
	written  int64
	blocked  bool // the last write found no room

	expecting atomic.Bool // the handler holds the body back until the server sends 100 Continue

	mu      sync.Mutex
	window  bytes.Buffer
	ended   bool
	filled  chan struct{}
	drained chan<- struct{}
}

// Upload is Start for a request whose body follows through Write. length is that of the body, or -1 if it is unknown.
func (s *Session) Upload(req *model.HTTPRequest, length int64) (*Call, error) {
	c, err := s.newCall(req, int(max(length, 0)))
	if err != nil {
		return nil, err
	}
	c.upload = &upload{length: length, unsent: req, headSize: requestSize(req), filled: make(chan struct{}, 1), drained: s.finished}
	s.add(c)
	return c, nil
}

// Write adds as much of data to the body of c as there is room for; Finished reports more room. Empty data ends the body. It returns
// io.ErrClosedPipe if the call has its outcome already. Other errors: ErrInvalid, ErrTooLarge, StoppedError.
func (s *Session) Write(c *Call, data []byte) (n int, err error) {
	u := c.upload
	if u == nil || u.ended {
		return 0, fmt.Errorf("%w: the body of the call is complete", ErrInvalid)
	}
	if _, ended := c.received(); ended {
		return 0, io.ErrClosedPipe
	}
	total, ends := u.written+int64(len(data)), len(data) == 0
	if differs := total > u.length || ends && total < u.length; differs && u.length >= 0 {
		return 0, fmt.Errorf("%w: the body has %d bytes, but its stated length is %d", ErrInvalid, total, u.length)
	}
	if err := s.CheckSize(u.headSize + int(total)); err != nil {
		return 0, err
	}
	req := u.unsent
	if req == nil {
		return u.write(data), nil
	}
	n = min(len(data), wholeRequest+1-len(req.Body))
	req.Body, u.written = append(req.Body, data[:n]...), u.written+int64(n)
	if !ends && len(req.Body) <= wholeRequest {
		return n, nil
	}
	if ends {
		c.upload = nil
	}
	u.unsent = nil
	return n, s.launch(c, req)
}

// Flush sends the request of c now, if it still waits for its body. With expect it has the header Expect: 100-continue. It reports whether the
// handler may go on writing: it has not asked for 100 Continue, or has got it. Finished reports that change. Errors: StoppedError.
func (s *Session) Flush(c *Call, expect bool) (mayWrite bool, err error) {
	u := c.upload
	if u == nil {
		return true, nil
	}
	if req := u.unsent; req != nil {
		if expect {
			req.Header.Set("Expect", "100-continue")
		}
		u.unsent = nil
		u.expecting.Store(expect)
		err = s.launch(c, req)
	}
	return !u.expecting.Load(), err
}

func (u *upload) gotInterimResponse(status int, _ textproto.MIMEHeader) error {
	if status == http.StatusContinue {
		u.proceed()
	}
	return nil
}

// proceed ends the wait for 100 Continue.
func (u *upload) proceed() {
	if u.expecting.Swap(false) {
		sleep.Wake(u.drained)
		sleep.Wake(u.filled)
	}
}

func (u *upload) write(data []byte) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := min(len(data), uploadWindow-u.window.Len())
	u.window.Write(data[:n])
	u.written, u.ended, u.blocked = u.written+int64(n), len(data) == 0, n == 0
	sleep.Wake(u.filled)
	return n
}

// uploadReader reads what the handler writes after the call was launched.
type uploadReader struct {
	*upload
	ctx   context.Context
	timer *callTimer
}

func (r uploadReader) Read(p []byte) (int, error) {
	for {
		r.mu.Lock()
		n, err := r.window.Read(p)
		ended, hasRoom := r.ended, r.window.Len() <= uploadWindow/2
		r.mu.Unlock()
		if n > 0 && hasRoom {
			sleep.Wake(r.drained)
		}
		if err == nil || ended {
			return n, err
		}
		if err := r.awaitData(); err != nil {
			return 0, err
		}
	}
}

func (r uploadReader) awaitData() error {
	if !r.expecting.Load() { // otherwise the handler is waiting for the server
		defer r.timer.pauseForHandler()()
	}
	select {
	case <-r.filled:
		return nil
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
}

// progressReader is a request body. The transport reads more of it when the server has accepted the previous piece.
type progressReader struct {
	io.Reader
	timer *callTimer
}

func (r progressReader) Read(p []byte) (int, error) {
	r.timer.progressed()
	n, err := r.Reader.Read(p)
	r.timer.sent(n)
	return n, err
}
