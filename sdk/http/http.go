// Package http makes net/http work inside a plugin, and with it the API clients that are built on it. When Parley builds a plugin that
// uses net/http, it adds this package, and every http.Transport calls through the host. A setting that the host cannot apply, such as a client
// certificate, fails the request with abi.ErrInvalid.
//
// The host makes each call, under the same grants, limits and postponement rules as sdk.Unit.HTTP.
// Response bodies are streamed. net/http adds about 8 MiB to a module; Unit.HTTP needs none of it.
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
	body, err := readBody(req)
	if err != nil {
		return nil, err
	}
	return t.send(req, body)
}

func (t transport) send(req *http.Request, body []byte) (*http.Response, error) {
	u := t.unit
	if u == nil {
		if u = current.Unit(); u == nil {
			return nil, fmt.Errorf("this goroutine was not started by the running handler: %w", sdk.ErrUnitDone)
		}
	}
	ctx := req.Context()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	defer attempt.Follow(ctx)()
	resp, stream, err := u.HTTPStream(sdk.Request{
		Method: req.Method, URL: withEscapes(req.URL).String(), Header: sdk.Header(req.Header), Body: body, Cancel: ctx.Done(),
	})
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	} else if err != nil {
		return nil, err
	}
	keepEscapesInRedirect(req.URL, resp)
	return &http.Response{
		Status: strconv.Itoa(resp.Status) + " " + http.StatusText(resp.Status), StatusCode: resp.Status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header(resp.Header), Body: &responseBody{stream, ctx}, ContentLength: contentLength(req, resp), Request: req,
	}, nil
}

// responseBody fails with the error of the request's context, as that of net/http does.
type responseBody struct {
	io.ReadCloser
	ctx context.Context
}

// Read implements io.Reader.
func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, abi.ErrNoAnswer) && b.ctx.Err() != nil {
		err = b.ctx.Err()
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
