package remote

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"parley/api"
	"parley/broker"
	"parley/internal/model/caller"
	"parley/internal/system/buildinfo"
)

const (
	connectTimeout = 10 * time.Second
	// silenceTimeout ends a call that neither sends nor receives. A host writes something every 15 s.
	silenceTimeout = 60 * time.Second
	// maxTraceHeader is within what proxies take by default. A variable that a pipeline has set must not fail a command.
	maxTraceHeader = 4 << 10
)

// Options name a host.
type Options struct {
	URL   string // may have a proxy's path prefix
	Token string
	Roots *x509.CertPool // nil: the system's
	Trace caller.Trace   // of what the commands send
	// Uploaded is told how much of a request has been sent. It may be nil.
	Uploaded func(sent, total int)
}

type connection struct {
	Options
	http *http.Client
}

// Open returns the use cases of a host. It makes no request yet.
func Open(opt Options) (_ *UseCases, closeIdle func(), _ error) {
	switch u, err := url.Parse(opt.URL); {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return nil, nil, broker.ErrInvalid.With("the remote must be the URL of a host's HTTP API, such as https://parley.example.com")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, nil, broker.ErrInvalid.With("the remote's URL must have no user, query or fragment: give the token as PARLEY_TOKEN")
	}
	opt.URL = strings.TrimRight(opt.URL, "/")
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig: &tls.Config{RootCAs: opt.Roots}, TLSHandshakeTimeout: connectTimeout,
		DisableKeepAlives: true, // a connection that a proxy has just closed would make an outcome unknown
	}
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // it would take the token along
	c, cases := &connection{opt, &http.Client{Transport: transport, CheckRedirect: noRedirect}}, new(UseCases)
	for _, h := range cases.Handlers() {
		h.setRemote(func(ctx context.Context, arguments []any, results ...any) error {
			return c.call(ctx, &h.Operation, arguments, results)
		})
	}
	return cases, transport.CloseIdleConnections, nil
}

var errSilence = fmt.Errorf("nothing has arrived for %v", silenceTimeout)

// call makes one request, and never repeats it. It returns the use case's error, and sets no results if a callback has returned false.
func (c *connection) call(parent context.Context, o *Operation, arguments, results []any) error {
	var e encoder
	f, err := e.frame(pointees(arguments))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	silence := time.AfterFunc(silenceTimeout, func() { cancel(errSilence) })
	defer silence.Stop()
	var hasConnected, hasSentAll atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { hasConnected.Store(true) }})
	broken := func(err error) error {
		switch {
		case parent.Err() != nil && o.Changes && hasSentAll.Load():
			return fmt.Errorf("%w; the host may have done some or all of it", api.ErrInterrupted)
		case parent.Err() != nil:
			return parent.Err()
		case errors.Is(context.Cause(ctx), errSilence):
			err = errSilence
		}
		if request, ok := errors.AsType[*url.Error](err); ok { // the explanations name the URL themselves
			err = request.Err
		}
		switch {
		case !hasConnected.Load():
			return c.unreachable(err)
		case !hasSentAll.Load():
			return c.cutShort(err)
		}
		return c.lost(o, err)
	}

	response, err := c.post(ctx, o, f.encode(), silence, &hasSentAll)
	if err != nil {
		return broken(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != MediaType {
		return c.rejection(o, response)
	}
	answer := bufio.NewReader(watchedReader{response.Body, func(int) { silence.Reset(silenceTimeout) }})
	for {
		silence.Reset(silenceTimeout)
		f, err := readFrame(answer)
		if err != nil {
			return broken(err)
		}
		silence.Stop() // a pager may hold the output for as long as it likes
		var outcome error
		goesOn, err := deliver(&f, e.callbacks, append(results, &outcome))
		if errors.Is(err, errMalformed) {
			return c.lost(o, err)
		} else if !goesOn {
			return cmp.Or(err, outcome)
		}
	}
}

func (c *connection) post(ctx context.Context, o *Operation, body []byte, silence *time.Timer, hasSentAll *atomic.Bool) (*http.Response, error) {
	sent := 0
	upload := watchedReader{bytes.NewReader(body), func(n int) {
		silence.Reset(silenceTimeout)
		sent += n
		hasSentAll.Store(sent == len(body))
		if c.Uploaded != nil && n > 0 {
			c.Uploaded(sent, len(body))
		}
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL+o.Path(), upload)
	if err != nil {
		return nil, err
	}
	request.ContentLength = int64(len(body))
	request.Header.Set("Authorization", "Bearer "+c.Token)
	request.Header.Set("Content-Type", MediaType)
	request.Header.Set("User-Agent", "parley/"+buildinfo.Current().String())
	for name, value := range map[string]string{"Traceparent": c.Trace.Parent, "Tracestate": c.Trace.State, "Baggage": c.Trace.Baggage} {
		if fitsHeader := len(value) <= maxTraceHeader && !strings.ContainsFunc(value, unicode.IsControl); value != "" && fitsHeader {
			request.Header.Set(name, value)
		}
	}
	writeMessageIDs(ctx, request.Header)
	return c.http.Do(request)
}

// deliver sets the results from a last frame, or passes another to its callback.
func deliver(f *frame, callbacks []reflect.Value, results []any) (goesOn bool, err error) {
	d := decoder{budget: math.MaxInt}
	if f.Callback == 0 {
		return false, d.into(f, results)
	}
	if f.Callback < 0 || f.Callback > len(callbacks) {
		return false, errMalformed
	}
	callback := callbacks[f.Callback-1]
	arguments, err := d.values(f, slices.Collect(callback.Type().Ins()))
	if err != nil {
		return false, err
	}
	for _, returned := range callback.Call(arguments) {
		if err, _ = returned.Interface().(error); err != nil || returned.Interface() == false {
			return false, err
		}
	}
	return true, nil
}

// watchedReader reports each read.
type watchedReader struct {
	io.Reader
	read func(n int)
}

func (r watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.read(n)
	return n, err
}
