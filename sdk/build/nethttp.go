package build

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// A patch wraps methods of the standard library. It renames them in a temporary copy of the toolchain's own file, and adds a file with
// the wrappers. The wrappers use only exported names, so that they fit every version of Go.
type patch struct {
	file     string // under GOROOT/src
	methods  []method
	wrappers string
}

// A method without a receiver is a function.
type method struct{ receiver, name string }

// httpPatches let package parley/sdk/http take over a request at the point where an http.Transport would open a socket.
var httpPatches = []patch{
	{"net/dial.go", []method{{"Dialer", "DialContext"}, {"ListenConfig", "Listen"}}, dialWrappers},
	{"net/http/roundtrip.go", []method{{"Transport", "RoundTrip"}}, roundTripWrapper},
}

const dialWrappers = `package net

import (
	"context"
	"runtime"
)

// Go simulates a network within the module, so a program can reach its own listeners.
var parleyListeners = map[string]bool{}

func (lc *ListenConfig) Listen(ctx context.Context, network, address string) (Listener, error) {
	listener, err := lc.originalListen(ctx, network, address)
	if err == nil {
		parleyListeners[parleyPortOrPath(listener.Addr().String())] = true
	}
	return listener, err
}

func parleyPortOrPath(address string) string {
	if _, port, err := SplitHostPort(address); err == nil {
		return port
	}
	return address
}

func (d *Dialer) DialContext(ctx context.Context, network, address string) (Conn, error) {
	if parleyListeners[parleyPortOrPath(address)] {
		if conn, err := d.originalDialContext(ctx, network, address); err == nil {
			return conn, nil
		}
	}
	if parleyIsRehearsal() {
		return parleyStandIn(ctx)
	}
	return nil, &OpError{Op: "dial", Net: network, Err: &parleyDialError{d, network, address}}
}

func (*parleyDialError) ParleyRehearse(dial func() (Conn, error)) (Conn, error) { return dial() }

// The stack decides, because Dial has no context, and other goroutines may be dialing too.
func parleyIsRehearsal() bool {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if frame.Function == "net.(*parleyDialError).ParleyRehearse" {
			return true
		}
		if !more {
			return false
		}
	}
}

// parleyStandIn returns a simulated loopback connection on which reads and writes fail.
func parleyStandIn(ctx context.Context) (Conn, error) {
	listener, err := new(ListenConfig).originalListen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	conn, err := new(Dialer).originalDialContext(ctx, "tcp", listener.Addr().String())
	if err == nil {
		conn.(*TCPConn).CloseRead()
		conn.(*TCPConn).CloseWrite()
	}
	return conn, err
}

type parleyDialError struct {
	dialer           *Dialer
	network, address string
}

func (e *parleyDialError) Error() string {
	return "a plugin cannot open a socket to " + e.address + " (use an http.Transport, and leave name lookups to the host)"
}

func (e *parleyDialError) ParleyDial() (*Dialer, string, string) { return e.dialer, e.network, e.address }
`

const roundTripWrapper = `package http

import "fmt"

var parleyRoundTrip func(*Transport, *Request, func(*Request) (*Response, error)) (*Response, error)

func (*Transport) SetParleyRoundTrip(hook func(*Transport, *Request, func(*Request) (*Response, error)) (*Response, error)) {
	parleyRoundTrip = hook
}

func (t *Transport) RoundTrip(req *Request) (*Response, error) {
	if parleyRoundTrip != nil {
		return parleyRoundTrip(t, req, t.originalRoundTrip)
	}
	resp, err := t.originalRoundTrip(req)
	if err != nil {
		err = fmt.Errorf("http.Transport works only in a handler with the current SDK, which \"parley plugin sdk\" installs: %w", err)
	}
	return resp, err
}
`

// apply writes the patched files to temp and adds them to the overlay.
func (p patch) apply(goroot, temp string, shown overlay) error {
	file := filepath.Join(goroot, "src", filepath.FromSlash(p.file))
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for _, m := range p.methods {
		receiver := ""
		if m.receiver != "" {
			receiver = `\((?:\w+ )?\*?` + m.receiver + `\) `
		}
		declaration := regexp.MustCompile(`(?m)^(func ` + receiver + `)(` + m.name + `\()`)
		if !declaration.Match(source) {
			return fmt.Errorf("this version of Go is not supported, because %s lacks %s.%s: upgrade Parley, or use Go 1.27", file, m.receiver, m.name)
		}
		source = declaration.ReplaceAll(source, []byte("${1}original${2}"))
	}
	if err := shown.add(temp, file, string(source)); err != nil {
		return err
	}
	return shown.add(temp, filepath.Join(filepath.Dir(file), "parley_"+filepath.Base(file)), p.wrappers)
}

// httpImportFile is added to the main package, with the content httpImport.
const (
	httpImportFile = "parley_nethttp.go"
	httpImport     = "package main\n\nimport _ \"parley/sdk/http\"\n"
)

// sendsRequests reports whether the linker has kept the HTTP client. A plugin may import net/http only for its constants.
func sendsRequests(wasm []byte) bool {
	return bytes.Contains(wasm, []byte("net/http.(*Transport).RoundTrip\x00"))
}
