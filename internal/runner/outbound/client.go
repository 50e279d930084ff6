package outbound

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"parley/internal/model"
	"parley/internal/text/limittext"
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
	pool      *pool
	options   Options
	breakers  breakers
	latencies latencies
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
func (c *Client) unavailable(resp *model.HTTPResponse, err error) bool {
	if err != nil {
		return errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNoResponse)
	}
	return slices.Contains(unavailableStatuses, resp.Status) || c != nil && slices.Contains(c.options.Unavailable, resp.Status)
}

// send makes one call if its breakers admit it, and then sets called. It follows no redirect: the handler's client does, so that the new URL is
// checked against the grants.
func (c *Client) send(ctx context.Context, call *Call, req *model.HTTPRequest, rules *Rules, called *atomic.Bool) (*model.HTTPResponse, error) {
	if c == nil {
		return nil, fmt.Errorf("%w: this runner has no HTTP client", ErrDenied)
	}
	via := &call.route
	probed, err := c.breakers.admit(via, rules)
	if err != nil {
		return nil, err
	}
	called.Store(true)
	start := time.Now()
	defer c.breakers.probeEnded(via, probed, start)
	timed, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := max(cmp.Or(probed.timeout, call.timer.limit), c.latencies.timeout(via, rules))
	call.timer.adjust(func() { call.timer.limit, call.timer.isProbe = limit, probed.breakers != nil })
	call.timer.start(func() { cancel(context.DeadlineExceeded) })
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		connected.Store(true)
		if !isRepeatable(req) {
			call.timer.adjust(func() { call.timer.isUnsafe = true })
		}
	}}
	if u := call.upload; u != nil && u.expecting.Load() {
		trace.Got1xxResponse = u.gotInterimResponse
	}
	resp, err := c.roundTrip(httptrace.WithClientTrace(timed, trace), call, req, rules)
	call.span.Timed = call.timer.stop()
	unwanted := false
	switch {
	case err == nil || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrDenied):
	case errors.Is(context.Cause(ctx), errRestUnwanted):
		err, unwanted = errCancelled, true
	case ctx.Err() != nil:
		return resp, errCancelled
	default:
		err = failure(err, connected.Load(), resp != nil, timed.Err() != nil, call.timer.currentLimit(), rules)
	}
	available := !c.unavailable(resp, err) && !errors.Is(err, ErrDenied)
	if unwanted {
		available = !c.unavailable(resp, nil)
	}
	if available && call.span.Timed > rules.Limits.Time {
		c.latencies.record(via, call.span.Timed)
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

// cutShortError is the ErrNoResponse of a response whose body broke off.
type cutShortError struct{ cause error }

func (e cutShortError) Error() string { return "the response was cut short: " + e.cause.Error() }
func (e cutShortError) Unwrap() error { return ErrNoResponse }

// failure says how far a call got before err ended it.
func failure(err error, connected, responding, timedOut bool, allowed time.Duration, rules *Rules) error {
	limit := fmt.Sprintf("%v (limits.http_time)", allowed.Round(time.Millisecond))
	timeout := func(what string) error {
		if allowed < rules.MaxTime {
			limit += "; later tries wait up to " + rules.MaxTime.String()
			if rules.isHandler {
				limit += "; to wait longer at the first try, whatever the client's own timeout, set limits.http_time"
			}
		} else if rules.isHandler {
			limit += "; if the server needs longer, " + limittext.Raise("http_time", 3*rules.Limits.Time)
		}
		return limitError{timeoutError{errors.New(what + " " + limit)}, "http_time"}
	}
	switch {
	case timedOut && responding && rules.limitStalls:
		return timeout("the response body stalled for")
	case timedOut && responding:
		return timeout("the response body did not end within")
	case timedOut && connected:
		return timeout("no response within")
	case timedOut:
		return limitError{fmt.Errorf("%w: no connection within %s", ErrUnreachable, limit), "http_time"}
	case responding && errors.Is(err, io.ErrUnexpectedEOF):
		return cutShortError{err}
	case connected:
		return fmt.Errorf("%w: %v", ErrNoResponse, err)
	}
	return fmt.Errorf("%w: %v", ErrUnreachable, err)
}

// truncatedBodyTime limits reading a body that does not affect the outcome. A receiver may keep its response open after the status.
const truncatedBodyTime = time.Second

// roundTrip returns the response also when reading its body fails.
func (c *Client) roundTrip(ctx context.Context, call *Call, req *model.HTTPRequest, rules *Rules) (*model.HTTPResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	got, err := c.pool.acquire(call.public).RoundTrip(wireRequest(ctx, call, req))
	defer c.pool.release(err != nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = got.Body.Close() }()
	resp := &model.HTTPResponse{Status: got.StatusCode, Header: got.Header}
	if asksForGzip(req) {
		resp.Encoded = gunzip(got)
	}
	call.timer.progressed()
	limit := rules.Effective().Response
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
		call.arrival.rejectedSize = int(got.ContentLength)
		return nil, tooLarge("http_response", "the response has %d bytes, and limits.http_response is %d; %s",
			got.ContentLength, limit, limittext.RaiseSize("http_response", got.ContentLength))
	}
	body, err := decompressed(req, got, resp)
	if err != nil {
		return resp, err
	}
	isTooLarge, err := call.arrival.read(ctx, resp, body, rules.Limits.Response, limit)
	if isTooLarge {
		verb := "has"
		if got.Uncompressed {
			verb = "decompresses to"
		}
		err = tooLarge("http_response", "the response %s more than %d bytes (limits.http_response); %s", verb, limit, limittext.RaiseSize("http_response", limit))
	}
	if err == nil {
		resp.Trailer = got.Trailer
	}
	return resp, err
}

func wireRequest(ctx context.Context, call *Call, req *model.HTTPRequest) *http.Request {
	wire := (&http.Request{Method: req.Method, URL: req.URL, Header: req.Header, ContentLength: int64(len(req.Body))}).WithContext(ctx)
	switch {
	case call.upload != nil:
		body := io.MultiReader(bytes.NewReader(req.Body), uploadReader{call.upload, ctx, &call.timer})
		wire.Body, wire.ContentLength = io.NopCloser(progressReader{body, &call.timer}), call.upload.length
	case len(req.Body) > 0:
		wire.GetBody = func() (io.ReadCloser, error) {
			if len(req.Body) <= smallBuffer { // net/http sends a bytes.Reader in one packet with the headers
				return io.NopCloser(bytes.NewReader(req.Body)), nil
			}
			return io.NopCloser(progressReader{bytes.NewReader(req.Body), &call.timer}), nil
		}
		wire.Body, _ = wire.GetBody()
	}
	if wire.Header.Get("User-Agent") == "" {
		wire.Header.Set("User-Agent", "parley")
	}
	if user := req.URL.User; user != nil && wire.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		wire.SetBasicAuth(user.Username(), password)
	}
	if asksForGzip(req) {
		wire.Header = maps.Clone(wire.Header)
		wire.Header.Set("Accept-Encoding", "gzip")
	}
	return wire
}
