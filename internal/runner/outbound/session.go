package outbound

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/text/limittext"
)

// Rules are what one version of a plugin may do.
type Rules struct {
	Grants   []Grant
	Limits   Limits // with defaults
	Truncate bool   // cut a response body at its limit instead of failing the call
	// BreakerPerURL gives each URL a circuit breaker of its own, for URLs that belong to different customers.
	BreakerPerURL bool
	// PostponeConflict makes 409 postpone, without counting towards a breaker: the first request with this idempotency key is still running.
	PostponeConflict bool
	// LimitUnread applies Limits.Response to the unread bytes of a streamed body, and not to its length.
	LimitUnread bool
	// MaxTime, if it is longer, makes Limits.Time the timeout of a first try only. Later tries, uploads and slow destinations get up to MaxTime.
	MaxTime time.Duration

	isHandler     bool // its limits are set under the key limits
	wholeResponse int  // replaces a lower Limits.Response for a body that is not streamed
	anyRequest    bool // Limits.Request does not apply
	limitStalls   bool // Limits.Time applies to each wait for the server, and not to the whole call
}

// Memory is the account that the buffers of responses count towards. It must be safe for concurrent use.
type Memory interface {
	// Hold waits until there is room for n more bytes. It fails only when ctx ends.
	Hold(ctx context.Context, n int) error
	// Release returns bytes that were held.
	Release(n int)
}

// Check returns an ErrInvalid or a MissingGrantError unless a grant covers req. Its address is checked only when it is dialled.
func (r *Rules) Check(req *model.HTTPRequest) error {
	_, err := r.route(req, "")
	return err
}

// Session has the calls of one attempt. It belongs to the goroutine of that attempt.
type Session struct {
	Memory  Memory   // may be nil; set it before the first call
	TraceID [16]byte // of the next call's span; zero: that of the attempt

	client *Client
	rules  *Rules
	inv    *host.Invocation
	ctx    context.Context
	redact func(string) string

	calls      []*Call
	open       int
	usage      model.Usage   // the fields about HTTP
	finished   chan struct{} // capacity 1: a call has finished, or a streaming one has received more
	outages    outages
	hadTimeout bool        // the next call may be the handler's own retry
	sent       atomic.Bool // some call was not intercepted, so the attempt says something about the real destination
	called     atomic.Bool // some call was not stopped by a breaker either
}

// Call is one request with its outcome.
type Call struct {
	number int
	route
	span   model.HTTPCall
	cancel context.CancelCauseFunc // nil until it is launched
	done   chan struct{}           // closed after resp, err and span are set

	resp *model.HTTPResponse
	err  error

	timer   callTimer
	upload  *upload // nil: the request has its whole body
	arrival arrival
	reading

	waited, seen, timedOut, closed bool
}

// NewSession returns the session of an attempt, whose calls end with ctx. With a nil client only intercepted calls succeed. redact removes secrets from a text.
func NewSession(ctx context.Context, client *Client, rules *Rules, inv *host.Invocation, redact func(string) string) *Session {
	return &Session{client: client, rules: rules, inv: inv, ctx: ctx, redact: redact, finished: make(chan struct{}, 1)}
}

// Start checks req, which it keeps, and starts the call. Errors: ErrInvalid, MissingGrantError, ErrTooLarge, StoppedError.
func (s *Session) Start(req *model.HTTPRequest) (*Call, error) {
	c, err := s.newCall(req, 0)
	if err == nil {
		err = s.launch(c, req)
	}
	if err != nil {
		return nil, err
	}
	s.add(c)
	return c, nil
}

// newCall checks a request whose body will grow by so many bytes.
func (s *Session) newCall(req *model.HTTPRequest, bodyToCome int) (*Call, error) {
	via, err := s.rules.route(req, s.inv.FairKey)
	switch limits := &s.rules.Limits; {
	case err != nil:
		return nil, err
	case len(s.calls) >= limits.Calls:
		return nil, tooLarge("http_calls", "an attempt may make %d calls (limits.http_calls); %s", limits.Calls, limittext.Raise("http_calls", 10*limits.Calls))
	case s.open >= limits.Open: // deployed modules that 0.6 or earlier built search this text for "limits.http_open"
		return nil, tooLarge("http_open", "%d calls are open (limits.http_open); close one first, or %s", s.open, limittext.Raise("http_open", 2*s.open))
	}
	if err := s.CheckSize(requestSize(req) + bodyToCome); err != nil {
		return nil, err
	}
	if u := s.inv.Unit; u != nil && len(u.Messages) > 0 {
		via.message = maphash.String(breakerSeed, u.Messages[0].UID(s.inv.Queue))
	}
	c := &Call{number: len(s.calls) + 1, route: via, done: make(chan struct{})}
	c.span = model.HTTPCall{Method: s.redact(req.Method), Scheme: c.to.Scheme, Host: s.redact(c.to.Host), Port: c.to.Port, Start: time.Now()}
	if s.inv.TracePaths {
		c.span.Path = s.redact(cmp.Or(req.URL.Path, "/"))
	}
	try := max(s.inv.Attempt, 1)
	if s.hadTimeout {
		try++
	}
	c.timer.limit, c.timer.maxLimit, c.timer.perWait = s.rules.timeoutOfTry(try), s.rules.MaxTime, s.rules.limitStalls
	c.arrival.timer, c.arrival.memory = &c.timer, s.Memory
	if s.rules.LimitUnread {
		c.arrival.progress = make(chan struct{}, 1)
	}
	return c, nil
}

// CheckSize records the size of a request for Usage, and returns an ErrTooLarge if it is above the limit.
func (s *Session) CheckSize(size int) error {
	s.usage.HTTPRequest = max(s.usage.HTTPRequest, size)
	if limit := s.rules.Limits.Request; size > limit && !s.rules.anyRequest {
		return tooLarge("http_request", "the request has %d bytes, and limits.http_request is %d; %s", size, limit, limittext.RaiseSize("http_request", size))
	}
	return nil
}

func (s *Session) add(c *Call) {
	s.calls = append(s.calls, c)
	s.open++
	s.usage.HTTPOpen = max(s.usage.HTTPOpen, s.open)
}

// launch begins to send a call, or has the interceptor answer it.
func (s *Session) launch(c *Call, req *model.HTTPRequest) (err error) {
	perform := model.HTTPTransport(func(ctx context.Context) (*model.HTTPResponse, error) {
		s.sent.Store(true)
		return s.client.send(ctx, c, req, s.rules, &s.called)
	})
	if s.inv.HTTP != nil {
		if perform, err = s.inv.HTTP(req, perform); err != nil {
			return &StoppedError{err}
		}
	}
	s.propagateTrace(req, &c.span)
	ctx, cancel := context.WithCancelCause(s.ctx)
	c.cancel = cancel
	go s.perform(ctx, c, perform)
	return nil
}

var traceparentForm = regexp.MustCompile(`^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)

// propagateTrace makes the call's span the parent of the server's. Without tracing, the context of the message passes through.
func (s *Session) propagateTrace(req *model.HTTPRequest, span *model.HTTPCall) {
	parent, properties := s.inv.Traceparent(), s.inv.Unit.Messages[0].Properties
	if parts := strings.Split(parent, "-"); len(parts) == 4 {
		if late, ok := s.inv.Trace.(host.LateSpanIDs); !ok || !late.AssignsSpanIDs() {
			binary.BigEndian.PutUint64(span.SpanID[:], rand.Uint64()|1)
			parts[2] = hex.EncodeToString(span.SpanID[:])
			if s.TraceID != [16]byte{} {
				parts[1] = hex.EncodeToString(s.TraceID[:])
			}
		}
		req.Header.Set("Traceparent", strings.Join(parts, "-"))
	} else if parent = properties[broker.PropertyTraceparent]; req.Header.Get("Traceparent") == "" && traceparentForm.MatchString(parent) {
		req.Header.Set("Traceparent", parent)
	}
	state := properties[broker.PropertyTracestate]
	if state != "" && req.Header.Get("Tracestate") == "" && sameTrace(req.Header.Get("Traceparent"), properties[broker.PropertyTraceparent]) {
		_ = AddHeader(req, "Tracestate", state) // a malformed one is dropped
	}
}

// sameTrace reports whether two traceparent values have the same trace id.
func sameTrace(a, b string) bool {
	const from, to = len("00-"), len("00-") + 32
	return len(a) > to && len(b) > to && a[from:to] == b[from:to]
}

func (s *Session) perform(ctx context.Context, c *Call, perform model.HTTPTransport) {
	c.resp, c.err = perform(ctx)
	if c.upload != nil && !s.sent.Load() { // a test's answer waits for the whole request, as a server's does
		c.upload.proceed()
		_, _ = io.Copy(io.Discard, uploadReader{c.upload, ctx, &c.timer})
	}
	if replaysCancelled := c.resp != nil && errors.Is(c.err, context.Canceled) && ctx.Err() == nil; replaysCancelled {
		// A shadow gets as much of the body as the running version did, and must then give up too.
		c.arrival.update(func() { c.arrival.resp, c.arrival.visible = *c.resp, true })
		<-ctx.Done()
	}
	c.span.End = time.Now()
	if c.err == nil || c.resp != nil && errors.Is(context.Cause(ctx), errRestUnwanted) {
		c.span.Status = c.resp.Status
	} else {
		c.span.ErrorType = errorType(c.err)
	}
	close(c.done)
	sleep.Wake(s.finished)
}

// Call returns the call of that number, or nil if there is none or it is closed.
func (s *Session) Call(number int) *Call {
	if number < 1 || number > len(s.calls) || s.calls[number-1].closed {
		return nil
	}
	return s.calls[number-1]
}

// Number counts the calls of a session from 1.
func (c *Call) Number() int { return c.number }

// SetSpan makes the call a child of that host.GuestSpan.
func (c *Call) SetSpan(number int) { c.span.Span = number }

// Done is closed when the call has its outcome.
func (c *Call) Done() <-chan struct{} { return c.done }

// Finished receives a value after any call has finished or streamed more, so that a handler with one thread can wait for several.
func (s *Session) Finished() <-chan struct{} { return s.finished }

// Poll returns the outcome of c, or neither a response nor an error while it is in flight. An error names the destination.
func (s *Session) Poll(c *Call) (*model.HTTPResponse, error) {
	c.waited = true
	select {
	case <-c.done:
	default:
		c.arrival.tell(func() { c.arrival.wantedWhole = !c.streams })
		return nil, nil
	}
	if !c.seen && (!c.headersSeen || c.err != nil) {
		s.observe(c, c.resp, c.err)
	}
	c.seen = true
	if c.err != nil {
		return nil, fmt.Errorf("%s %s: %w", c.span.Method, c.to, c.err)
	}
	return c.resp, nil
}

func (s *Session) observe(c *Call, resp *model.HTTPResponse, err error) {
	unavailable := s.client.unavailable(resp, err)
	conflict := !unavailable && s.rules.PostponeConflict && err == nil && resp.Status == http.StatusConflict
	s.hadTimeout = s.hadTimeout || errors.As(err, &timeoutError{})
	s.outages.observe(c, resp, err, unavailable, conflict, len(s.calls))
}

// Wait returns the outcome of c once it has one.
func (s *Session) Wait(c *Call) (*model.HTTPResponse, error) {
	c.arrival.tell(func() { c.arrival.wantedWhole = true })
	<-c.done
	return s.Poll(c)
}

// Close cancels c if it is in flight, and frees its response.
func (s *Session) Close(c *Call) {
	if c.awaited(stallTime) {
		s.outages.abandon(c, len(s.calls))
	}
	s.release(c)
}

func (s *Session) release(c *Call) {
	var cause error
	if c.headersSeen && !c.timedOut && !c.awaited(stallTime) {
		cause = errRestUnwanted
	}
	if c.cancel == nil {
		c.span.End, c.span.ErrorType = time.Now(), errorType(errCancelled)
	} else {
		c.cancel(cause)
		<-c.done
	}
	if c.arrival.held > 0 {
		s.Memory.Release(c.arrival.held)
	}
	s.usage.HTTPResponse = max(s.usage.HTTPResponse, c.arrival.rejectedSize)
	c.arrival.update(func() { c.arrival.resp, c.arrival.changed = model.HTTPResponse{}, nil })
	if c.resp != nil {
		s.usage.HTTPResponse = max(s.usage.HTTPResponse, len(c.resp.Body))
	}
	c.closed, c.resp, c.upload = true, nil, nil
	s.open--
}

// End cancels the calls in flight and returns when they have ended. It returns all calls for tracing.
func (s *Session) End() []model.HTTPCall {
	spans := make([]model.HTTPCall, len(s.calls))
	for i, c := range s.calls {
		if !c.closed {
			s.release(c)
		}
		spans[i] = c.span
	}
	return spans
}
