package outbound

import (
	"context"
	"crypto/x509"
	"errors"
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

// answerByPath answers with the protocol. /stream never ends its body, and /hang never answers.
func answerByPath(w writer, r request) {
	_, _ = io.WriteString(w, r.Proto)
	if r.URL.Path == "/stream" {
		_ = http.NewResponseController(w).Flush()
	}
	if r.URL.Path == "/stream" || r.URL.Path == "/hang" {
		<-r.Context().Done()
	}
}

func newPipeServer(t *testing.T) (*pipeServer, *Network) {
	p := &pipeServer{accepted: make(chan net.Conn)}
	server := &httptest.Server{
		Listener: p, EnableHTTP2: true,
		Config: &http.Server{Handler: http.HandlerFunc(answerByPath), ErrorLog: log.New(io.Discard, "", 0)},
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

func TestATruncatedResponseDoesNotWaitForASlowBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := newPipeServer(t)
		x := newTester(t, Options{Network: network}, "https://example.com")
		x.rules.Truncate = true
		began := time.Now()
		if resp, err := x.get(x.session(), "https://example.com/stream"); err != nil || string(resp.Body) != "HTTP/2.0" || time.Since(began) != truncatedBodyTime {
			t.Errorf("after %v: %v, %v", time.Since(began), resp, err)
		}
	})
}

func TestAnyConnectionClosesTheOriginsBreakerForAllTenants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := newPipeServer(t)
		x := newTester(t, Options{Network: network}, "https://*")
		x.client.breakers.open(outage{route: routeTo(t, "https://example.com", "tenant=a"), unreachable: true})
		time.Sleep(firstProbe)
		for _, c := range []struct {
			tenant string
			want   error
		}{{"hang", ErrNoResponse}, {"good", nil}} {
			s := x.session()
			s.inv.FairKey = c.tenant
			if _, err := x.get(s, "https://example.com/"+c.tenant); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v", c.tenant, err)
			}
		}
	})
}
