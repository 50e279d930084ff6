// Package http makes net/http work inside a plugin, and with it the API clients that are built on it. When Parley builds a plugin that
// uses net/http, it adds this package, and every http.Transport calls through the host. A setting that the host cannot apply, such as a client
// certificate, fails the request with abi.ErrInvalid.
//
// The host makes each call, under the same grants, limits and postponement rules as sdk.Unit.HTTP.
// Bodies are streamed. net/http adds about 8 MiB to a module; Unit.HTTP needs none of it.
//
// A call belongs to the attempt whose handler started the calling goroutine, directly or through other goroutines. A goroutine that an earlier
// attempt left behind gets sdk.ErrUnitDone, and so does one started from init or by time.AfterFunc; give those a Client.
//
// A plain go build, or a go test with sdk.Fake, needs this import:
//
//	import _ "parley/sdk/http"
//
// There it only replaces http.DefaultTransport. Pass http.DefaultClient or a Client to a library that would build its own http.Transport.
package http

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"parley/sdk"
	"parley/sdk/abi"
	"parley/sdk/internal/attempt"
	"parley/sdk/internal/current"
)

// Client returns a client whose calls belong to u, whichever goroutine makes them.
func Client(u *sdk.Unit) *http.Client { return &http.Client{Transport: transport{u}} }

// transport makes calls in unit, or with none in the unit of the calling goroutine.
type transport struct{ unit *sdk.Unit }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	defer attempt.Follow(ctx)()
	resp, stream, err := t.send(req)
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	} else if err != nil {
		return nil, err
	}
	keepEscapesInRedirect(req.URL, resp)
	converted := &http.Response{
		Status: strconv.Itoa(resp.Status) + " " + http.StatusText(resp.Status), StatusCode: resp.Status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header(resp.Header), ContentLength: contentLength(req, resp), Request: req,
	}
	converted.Body = &responseBody{stream, ctx, converted}
	return converted, nil
}

// smallBody is the length up to which a request goes to the host in one piece.
const smallBody = 64 << 10

// send makes the call, and closes the request's body.
func (t transport) send(req *http.Request) (*sdk.Response, io.ReadCloser, error) {
	u, err := t.unitFor(req)
	if err != nil {
		closeBody(req)
		return nil, nil, err
	}
	call := sdk.Request{Method: req.Method, URL: withEscapes(req.URL).String(), Header: sdk.Header(req.Header), Cancel: req.Context().Done()}
	if length := bodyLength(req); length < 0 || length > smallBody {
		return u.HTTPUpload(call, req.Body, length)
	}
	if call.Body, err = readBody(req); err != nil {
		return nil, nil, err
	}
	return u.HTTPStream(call)
}

// unitFor returns the unit that req belongs to, or why it cannot be sent.
func (t transport) unitFor(req *http.Request) (*sdk.Unit, error) {
	u := t.unit
	if u == nil {
		u = current.Unit()
	}
	switch {
	case u == nil:
		return nil, fmt.Errorf("this goroutine was not started by the running handler: %w", sdk.ErrUnitDone)
	case req.Host != "" && !strings.EqualFold((&url.URL{Host: req.Host}).Hostname(), req.URL.Hostname()):
		return nil, unsupported("a Request.Host that differs from the URL's host", "put that host in the URL, or clear Request.Host")
	case len(req.Trailer) > 0 && bodyLength(req) < 0: // with a known length, net/http drops them too
		return nil, unsupported("Request.Trailer", "send the values as headers")
	}
	return u, req.Context().Err()
}

// bodyLength returns -1 if the length is unknown.
func bodyLength(req *http.Request) int64 {
	switch {
	case req.Body == nil || req.Body == http.NoBody:
		return 0
	case req.ContentLength <= 0:
		return -1
	}
	return req.ContentLength
}

func closeBody(req *http.Request) {
	if req.Body != nil {
		_ = req.Body.Close()
	}
}

// responseBody fails with the error of the request's context, as that of net/http does.
type responseBody struct {
	io.ReadCloser
	ctx  context.Context
	resp *http.Response
}

// Read implements io.Reader.
func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, abi.ErrNoAnswer) && b.ctx.Err() != nil {
		err = b.ctx.Err()
	}
	if body, ok := b.ReadCloser.(interface{ Trailer() sdk.Header }); ok && err == io.EOF && len(body.Trailer()) > 0 {
		b.resp.Trailer = http.Header(body.Trailer())
	}
	return n, err
}

// withEscapes returns a copy of u whose String keeps the escapes of its path.
func withEscapes(u *url.URL) *url.URL {
	kept := *u
	kept.RawPath = abi.EscapePath(u.RawPath)
	return &kept
}

// keepEscapesInRedirect resolves the Location of a redirect if http.Client would lose escapes in doing so.
func keepEscapesInRedirect(from *url.URL, resp *sdk.Response) {
	location := resp.Header.Get("Location")
	if resp.Status/100 != 3 || location == "" {
		return
	}
	to, err := url.Parse(location)
	if err != nil {
		return // the client reports it
	}
	if kept := withEscapes(from).ResolveReference(withEscapes(to)); kept.EscapedPath() != from.ResolveReference(to).EscapedPath() {
		http.Header(resp.Header).Set("Location", kept.String())
	}
}

func readBody(req *http.Request) ([]byte, error) {
	if req.Body == nil {
		return nil, nil
	}
	body, err := io.ReadAll(req.Body)
	return body, errors.Join(err, req.Body.Close())
}

func contentLength(req *http.Request, resp *sdk.Response) int64 {
	if req.Method != http.MethodHead && resp.Body != nil {
		return int64(len(resp.Body))
	}
	if n, err := strconv.ParseInt(resp.Header.Get("Content-Length"), 10, 64); err == nil {
		return n
	}
	return -1
}
