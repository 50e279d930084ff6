package outbound

import (
	"context"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pipeServer is an HTTP/2 server in memory, for every name under example.com.
type pipeServer struct {
	accepted chan net.Conn
	closing  sync.Once
	dialled  atomic.Int64
	open     atomic.Int64
	silenced atomic.Int64 // connections up to this number drop what the client sends
}

func (p *pipeServer) Accept() (net.Conn, error) {
	if conn, ok := <-p.accepted; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p *pipeServer) Close() error   { p.closing.Do(func() { close(p.accepted) }); return nil }
func (p *pipeServer) Addr() net.Addr { return &net.TCPAddr{} }

type pipeConn struct {
	net.Conn
	server *pipeServer
	number int64
	closed atomic.Bool
}

func (c *pipeConn) Write(b []byte) (int, error) {
	if c.number <= c.server.silenced.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *pipeConn) Close() error {
	if !c.closed.Swap(true) {
		c.server.open.Add(-1)
	}
	return c.Conn.Close()
}

func newPipeServer(t *testing.T) (*pipeServer, *Network) {
	p := &pipeServer{accepted: make(chan net.Conn)}
	server := &httptest.Server{
		Listener: p, EnableHTTP2: true,
		Config: &http.Server{Handler: http.HandlerFunc(func(w writer, r request) { _, _ = io.WriteString(w, r.Proto) }), ErrorLog: log.New(io.Discard, "", 0)},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	pool := x509.NewCertPool()
	pool.AddCert(server.Certificate())
	return p, &Network{
		RootCAs: pool,
		Resolve: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("203.0.113.7")}, nil
		},
		Dial: func(context.Context, netip.AddrPort) (net.Conn, error) {
			near, far := net.Pipe()
			p.accepted <- far
			p.open.Add(1)
			return &pipeConn{Conn: near, server: p, number: p.dialled.Add(1)}, nil
		},
	}
}

func TestASilentHTTP2ConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, network := newPipeServer(t)
		x := newTester(t, Options{Network: network}, "https://example.com")
		x.rules.Limits.Time = 5 * time.Second
		if resp, err := x.get(x.session(), "https://example.com"); err != nil || string(resp.Body) != "HTTP/2.0" {
			t.Fatalf("got %v, %v", resp, err)
		}
		server.silenced.Store(1)
		for began := time.Now(); time.Since(began) < 30*time.Second; {
			if _, err := x.get(x.session(), "https://example.com"); err == nil {
				return
			}
		}
		t.Errorf("no call succeeded in 30 s, on %d connections", server.dialled.Load())
	})
}
