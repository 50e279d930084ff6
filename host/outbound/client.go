package outbound

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"parley/host"
)

// Options configures a Client.
type Options struct {
	Network *Network // nil: the zero Network
	// Unavailable are statuses that postpone, besides 408, 429, 502 to 504, 520 to 526 and 530.
	Unavailable []int
	// NoBreaker disables the circuit breakers, for a plugin whose postponements count as failures.
	NoBreaker bool
	// OnCircuit, if set, is called when a breaker opens, with the last failure, and when it closes. It must not block.
	OnCircuit func(destination string, open bool, reason string)
}

// Client has the connections and circuit breakers of one plugin. It is safe for concurrent use.
type Client struct {
	pool     *pool
	options  Options
	breakers breakers
}

// NewClient returns a Client without connections.
func NewClient(o Options) *Client {
	if o.Network == nil {
		o.Network = &Network{}
	}
	return &Client{pool: newPool(o.Network), options: o, breakers: breakers{changed: o.OnCircuit}}
}

// Close closes the idle connections.
func (c *Client) Close() { c.pool.current.Load().closeIdle() }

// CloseBreakers closes all circuit breakers, whatever a Retry-After has asked for.
func (c *Client) CloseBreakers() { c.breakers.closeAll() }

// unavailableStatuses indicate an outage rather than a bad request. 500 is not among them, because a message can cause it.
var unavailableStatuses = []int{
	http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	520, 521, 522, 523, 524, 525, 526, 530, // Cloudflare cannot get a response from the server behind it
}

// unavailable reports whether the outcome of a call says that its destination is down or overloaded. c may be nil.
func (c *Client) unavailable(resp *host.HTTPResponse, err error) bool {
	if err != nil {
		return errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNoResponse)
	}
	return slices.Contains(unavailableStatuses, resp.Status) || c != nil && slices.Contains(c.options.Unavailable, resp.Status)
}

// send makes one call if its breakers admit it, and then sets called. It follows no redirect: the handler's client does, so that the new URL is
// checked against the grants.
func (c *Client) send(ctx context.Context, call *Call, req *host.HTTPRequest, rules *Rules, called *atomic.Bool) (*host.HTTPResponse, error) {
	if c == nil {
		return nil, fmt.Errorf("%w: this runner has no HTTP client", ErrDenied)
	}
	via := &call.route
	probed, err := c.breakers.admit(via, rules.Limits.Time)
	if err != nil {
		return nil, err
	}
	called.Store(true)
	start := time.Now()
	defer c.breakers.probeEnded(via, probed, start)
	timed, cancel := context.WithTimeout(ctx, rules.Limits.Time)
	defer cancel()
	var connected atomic.Bool
	traced := httptrace.WithClientTrace(timed, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	resp, err := c.roundTrip(traced, call, req, rules)
	unwanted := false
	switch {
	case err == nil || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrDenied):
	case errors.Is(context.Cause(ctx), errRestUnwanted):
		err, unwanted = errCancelled, true
	case ctx.Err() != nil:
		return resp, errCancelled
	default:
		err = failure(err, connected.Load(), resp != nil, timed.Err() != nil, rules)
	}
	available := !c.unavailable(resp, err) && !errors.Is(err, ErrDenied)
	if unwanted {
		available = !c.unavailable(resp, nil)
	}
	if available {
		c.breakers.succeeded(via, via.tenant, start)
	}
	if available || via.tenant != 0 && connected.Load() {
		c.breakers.succeeded(via, via.origin, start)
	}
	return resp, err
}

var errCancelled = fmt.Errorf("%w: %w", ErrNoResponse, context.Canceled)

// timeoutError is the ErrNoResponse of a request that was sent and reached limits.http_time.
type timeoutError struct{ error }

func (e timeoutError) Unwrap() error { return ErrNoResponse }

// failure says how far a call got before err ended it.
func failure(err error, connected, responding, timedOut bool, rules *Rules) error {
	switch limit := rules.Limits.Time; {
	case timedOut && responding:
		return timeoutError{fmt.Errorf("the response body did not end within %v (limits.http_time)", limit)}
	case timedOut && connected:
		return timeoutError{fmt.Errorf("no response within %v (limits.http_time)", limit)}
	case timedOut:
		return fmt.Errorf("%w: no connection within %v (limits.http_time)", ErrUnreachable, limit)
	case connected:
		return fmt.Errorf("%w: %v", ErrNoResponse, err)
	}
	return fmt.Errorf("%w: %v", ErrUnreachable, err)
}

// truncatedBodyTime limits reading a body that does not affect the outcome. A receiver may keep its response open after the status.
const truncatedBodyTime = time.Second

// roundTrip returns the response also when reading its body fails.
func (c *Client) roundTrip(ctx context.Context, call *Call, req *host.HTTPRequest, rules *Rules) (*host.HTTPResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	got, err := c.pool.acquire(call.public).RoundTrip(wireRequest(ctx, req))
	defer c.pool.release(err != nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = got.Body.Close() }()
	resp := &host.HTTPResponse{Status: got.StatusCode, Header: got.Header}
	limit := rules.Limits.Response
	if got.StatusCode == http.StatusSwitchingProtocols { // its body is the raw connection, which no context ends
		return resp, nil
	}
	if rules.Truncate {
		defer time.AfterFunc(truncatedBodyTime, cancel).Stop()
		resp.Body, _ = io.ReadAll(io.LimitReader(got.Body, int64(limit))) // the status alone decides
		return resp, nil
	}
	announcesMore := got.ContentLength > int64(limit) && req.Method != http.MethodHead
	if announcesMore && !call.arrival.mayExceedLimit(ctx) {
		return nil, fmt.Errorf("%w: the response has %d bytes, and limits.http_response is %d", ErrTooLarge, got.ContentLength, limit)
	}
	body, err := decompressed(req, got)
	if err != nil {
		return resp, err
	}
	tooLarge, err := call.arrival.read(ctx, resp, body, limit)
	switch {
	case tooLarge && got.Uncompressed:
		err = fmt.Errorf("%w: the response decompresses to more than %d bytes (limits.http_response)", ErrTooLarge, limit)
	case tooLarge:
		err = fmt.Errorf("%w: the response has more than %d bytes (limits.http_response)", ErrTooLarge, limit)
	}
	return resp, err
}

func wireRequest(ctx context.Context, req *host.HTTPRequest) *http.Request {
	wire := (&http.Request{Method: req.Method, URL: req.URL, Header: req.Header, ContentLength: int64(len(req.Body))}).WithContext(ctx)
	if len(req.Body) > 0 {
		wire.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(req.Body)), nil }
		wire.Body, _ = wire.GetBody()
	}
	if wire.Header.Get("User-Agent") == "" {
		wire.Header.Set("User-Agent", "parley")
	}
	if user := req.URL.User; user != nil && wire.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		wire.SetBasicAuth(user.Username(), password)
	}
	return wire
}
