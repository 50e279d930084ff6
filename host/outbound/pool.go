package outbound

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// pool has the connections of a plugin.
type pool struct {
	// A connection is checked only when it is dialled, so one that a named grant allowed must not serve the grant https://*.
	named, public *http.Transport

	maxIdle     int64
	open, calls atomic.Int64
}

func newPool(n *Network) *pool {
	p := &pool{named: n.transport(false), public: n.transport(true), maxIdle: idleConnections}
	for _, t := range []*http.Transport{p.named, p.public} {
		dial := t.DialContext
		t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			p.open.Add(1)
			return &countedConn{conn, sync.OnceFunc(func() { p.open.Add(-1) })}, nil
		}
	}
	return p
}

// acquire returns the transport for a call. release must follow.
func (p *pool) acquire(public bool) *http.Transport {
	p.calls.Add(1)
	if public {
		return p.public
	}
	return p.named
}

// release ends a call. It bounds the idle connections, because Transport.MaxIdleConns closes none that speaks HTTP/2.
func (p *pool) release() {
	if calls := p.calls.Add(-1); p.open.Load()-calls > p.maxIdle {
		p.closeIdle()
	}
}

func (p *pool) closeIdle() {
	p.named.CloseIdleConnections()
	p.public.CloseIdleConnections()
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
