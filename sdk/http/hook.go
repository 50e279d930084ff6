package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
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
	body, err := readBody(req)
	if err != nil {
		return nil, err
	}
	copied := *req
	if req.Body != nil && req.Body != http.NoBody {
		copied.Body = io.NopCloser(bytes.NewReader(body))
	}
	resp, err := original(&copied)
	var dial dialError
	if !errors.As(err, &dial) {
		return resp, err
	}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "proxyconnect" {
		return nil, unsupported("Transport.Proxy", "remove it or its environment variable, and set host.outbound.proxy in the config file")
	}
	if err := checkSettings(t, req.URL, dial); err != nil {
		return nil, err
	}
	if err := checkAfterDial(req.Context(), t, dial); err != nil {
		return nil, err
	}
	if t.DisableCompression && req.Header.Get("Accept-Encoding") == "" { // or the host would ask for gzip and decompress it
		copied.Header = req.Header.Clone()
		copied.Header.Set("Accept-Encoding", "identity")
	}
	resp, err = sendWithHeaderTimeout(&copied, body, t.ResponseHeaderTimeout)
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

func sendWithHeaderTimeout(req *http.Request, body []byte, timeout time.Duration) (*http.Response, error) {
	if timeout <= 0 {
		return transport{}.send(req, body)
	}
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(timeout, cancel)
	resp, err := transport{}.send(req.WithContext(ctx), body)
	timedOut := !timer.Stop()
	if timedOut {
		if err == nil {
			_ = resp.Body.Close()
		}
		return nil, headerTimeoutError{}
	}
	if err != nil {
		cancel()
		return nil, err
	}
	resp.Body = cancellingBody{resp.Body, cancel}
	return resp, nil
}

// cancellingBody releases the context of its request when it is closed.
type cancellingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancellingBody) Close() error {
	defer b.cancel()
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
