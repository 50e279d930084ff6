package http

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// Package build patches net and net/http to implement these two interfaces. It recognizes an SDK that uses them by this file's name.
type (
	patchedTransport interface {
		SetParleyRoundTrip(func(*http.Transport, *http.Request, roundTripFunc) (*http.Response, error))
	}
	// dialError is what a net.Dialer returns instead of opening a socket.
	dialError interface {
		ParleyDial() (dialer *net.Dialer, network, address string)
	}
)

type roundTripFunc = func(*http.Request) (*http.Response, error)

func init() {
	patched, isPatched := any((*http.Transport)(nil)).(patchedTransport)
	if isPatched {
		patched.SetParleyRoundTrip(roundTripThroughHost)
	} else {
		http.DefaultTransport = transport{}
	}
}

// roundTripThroughHost lets t run until it needs a socket, and has the host make the call from there. So registered protocols, Proxy and
// dial functions run as usual, and show where the program meant to connect.
func roundTripThroughHost(t *http.Transport, req *http.Request, original roundTripFunc) (*http.Response, error) {
	probe, lent := *req, &lentBody{ReadCloser: req.Body}
	if bodyLength(req) != 0 {
		probe.Body = lent
	}
	resp, err := original(&probe)
	var dial dialError
	if !errors.As(err, &dial) {
		_ = lent.Close()
		return resp, err
	}
	if err := checkTransport(t, req, dial, err); err != nil {
		closeBody(req)
		return nil, err
	}
	copied := *req
	if t.DisableCompression && req.Header.Get("Accept-Encoding") == "" { // or the host would ask for gzip and decompress it
		copied.Header = req.Header.Clone()
		copied.Header.Set("Accept-Encoding", "identity")
	}
	resp, err = sendWithHeaderTimeout(&copied, t.ResponseHeaderTimeout)
	if err != nil {
		return nil, err
	}
	if t.MaxResponseHeaderBytes > 0 && headerBytes(resp.Header) > t.MaxResponseHeaderBytes {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("the response headers have more than %d bytes (Transport.MaxResponseHeaderBytes)", t.MaxResponseHeaderBytes)
	}
	resp.Request = req
	return resp, nil
}

// lentBody outlasts a failed dial, at which a Transport closes it. It is really closed once both the Transport and the lender have done so.
type lentBody struct {
	io.ReadCloser
	closes atomic.Int32
}

func (b *lentBody) Close() error {
	if b.closes.Add(1) == 2 {
		return b.ReadCloser.Close()
	}
	return nil
}

// checkTransport rejects what the host cannot apply. failure is the error of t that contains dial.
func checkTransport(t *http.Transport, req *http.Request, dial dialError, failure error) error {
	var op *net.OpError
	if errors.As(failure, &op) && op.Op == "proxyconnect" {
		return unsupported("Transport.Proxy", "remove it or its environment variable, and set host.outbound.proxy in the config file")
	}
	if err := checkSettings(t, req.URL, dial); err != nil {
		return err
	}
	return checkAfterDial(req.Context(), t, dial)
}

// sendWithHeaderTimeout starts the timeout when the request's body has been sent.
func sendWithHeaderTimeout(req *http.Request, timeout time.Duration) (*http.Response, error) {
	if timeout <= 0 {
		return transport{}.RoundTrip(req)
	}
	ctx, cancel := context.WithCancel(req.Context())
	var decided atomic.Bool // by the response or the timeout, whichever is first
	timer := time.AfterFunc(timeout, func() {
		if !decided.Swap(true) {
			cancel()
		}
	})
	defer timer.Stop()
	if req = req.WithContext(ctx); bodyLength(req) != 0 {
		timer.Stop()
		req.Body = notifyingBody{req.Body, func() { timer.Reset(timeout) }}
	}
	resp, err := transport{}.RoundTrip(req)
	if timedOut := decided.Swap(true); timedOut {
		if err == nil {
			_ = resp.Body.Close()
		}
		return nil, headerTimeoutError{}
	}
	if err != nil {
		cancel()
		return nil, err
	}
	resp.Body = notifyingBody{resp.Body, cancel}
	return resp, nil
}

// notifyingBody calls closed after it is closed.
type notifyingBody struct {
	io.ReadCloser
	closed func()
}

func (b notifyingBody) Close() error {
	defer b.closed()
	return b.ReadCloser.Close()
}

// headerTimeoutError is a net.Error, because retrying clients look for one.
type headerTimeoutError struct{}

func (headerTimeoutError) Error() string {
	return "timeout awaiting response headers (Transport.ResponseHeaderTimeout)"
}
func (headerTimeoutError) Timeout() bool   { return true }
func (headerTimeoutError) Temporary() bool { return true }
func (headerTimeoutError) Unwrap() error   { return context.DeadlineExceeded }

func headerBytes(header http.Header) (n int64) {
	for name, values := range header {
		for _, value := range values {
			n += int64(len(name) + len(": ") + len(value) + len("\r\n"))
		}
	}
	return n
}
