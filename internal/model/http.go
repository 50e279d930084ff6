package model

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// HTTPRequest is a request of a handler, after its grants and limits were checked.
type HTTPRequest struct {
	Method string
	URL    *url.URL
	Header http.Header
	Body   []byte // of a streamed body above 1 MiB, only that much and one byte
}

// HTTPResponse is a complete response.
type HTTPResponse struct {
	Status int
	Header http.Header
	Body   []byte
	// Offset counts the bytes before Body, which the handler has streamed and the host no longer keeps. It is 0 within limits.http_response.
	Offset  int
	Trailer http.Header // set when the body has ended
	Encoded http.Header // the Content-Encoding and Content-Length that were removed from Header, if the body was decompressed
}

// HTTPTransport performs one request. It runs on a goroutine of its own and must return soon after ctx ends. Its errors wrap those of package outbound.
// If the body broke off, it returns what had arrived together with the error.
type HTTPTransport func(ctx context.Context) (*HTTPResponse, error)

// HTTPInterceptor replaces or records the HTTP calls of an attempt, for shadows, replays and tests. It is called in the order in which the handler starts
// its calls, and returns what performs req; live would send it. An error stops the handler with a rollback.
type HTTPInterceptor func(req *HTTPRequest, live HTTPTransport) (HTTPTransport, error)

// HTTPCall describes a call for tracing. It has no query, header or body, because any of them can hold a secret.
type HTTPCall struct {
	Method, Scheme, Host string
	Path                 string // "" without Invocation.TracePaths
	Port                 int
	Status               int    // 0 without a response
	ErrorType            string // why there is no response, such as timeout; "" with one
	Start, End           time.Time
	SpanID               [8]byte       // sent in traceparent; zero when tracing is off
	Span                 int           // the GuestSpan that was active, from 1; 0: none
	Timed                time.Duration // how much of limits.http_time it used; 0: from Start to End
}
