package pgtest

import (
	"bytes"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Proxy passes connections on to a server, and can lose the answer to a COMMIT.
type Proxy struct {
	listener net.Listener
	toCut    atomic.Int32

	mu      sync.Mutex // guards the fields below
	target  string
	clients []net.Conn
}

// NewProxy returns a proxy in front of s.
func NewProxy(t testing.TB, s *Server) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	p := &Proxy{listener: listener, target: s.Addr()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.mu.Lock()
			p.clients = append(p.clients, client)
			go p.serve(client, p.target)
			p.mu.Unlock()
		}
	}()
	return p
}

// Addr returns the proxy's host and port.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// LeadTo sends new connections to s. Open ones stay where they are, as after a change of DNS.
func (p *Proxy) LeadTo(s *Server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = s.Addr()
}

// Disconnect closes all open connections.
func (p *Proxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, client := range p.clients {
		_ = client.Close()
	}
	p.clients = nil
}

// CutCommits makes the next n commits succeed, but closes their connections in place of the answer.
func (p *Proxy) CutCommits(n int) { p.toCut.Store(int32(n)) }

// Uncut returns how many of those commits are still to come.
func (p *Proxy) Uncut() int { return max(int(p.toCut.Load()), 0) }

var commitComplete = []byte("C\x00\x00\x00\x0bCOMMIT\x00")

func (p *Proxy) serve(client net.Conn, addr string) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	for buf := make([]byte, 64<<10); err == nil; {
		var n int
		if n, err = server.Read(buf); p.toCut.Load() > 0 && bytes.Contains(buf[:n], commitComplete) && p.toCut.Add(-1) >= 0 {
			return
		}
		if _, failed := client.Write(buf[:n]); failed != nil {
			return
		}
	}
}
