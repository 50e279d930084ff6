package outbound

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// failuresPerTransport is after how many failed calls the transports are replaced. An http.Transport keeps some memory for every host that it
// could not connect to.
const failuresPerTransport = 10_000

// pool has the connections of a plugin.
type pool struct {
	network *Network
	maxIdle int64
	current atomic.Pointer[transports]

	open, calls, failures atomic.Int64
}

// transports are separate because a connection is checked only when it is dialled: one that a named grant allowed must not serve https://*.
type transports struct{ named, public *http.Transport }

func newPool(n *Network) *pool {
	p := &pool{network: n, maxIdle: idleConnections}
	p.current.Store(p.newTransports())
	return p
}

func (p *pool) newTransports() *transports {
	counting := func(t *http.Transport) *http.Transport {
		dial := t.DialContext
		t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			p.open.Add(1)
			return &countedConn{conn, sync.OnceFunc(func() { p.open.Add(-1) })}, nil
		}
		return t
	}
	return &transports{counting(p.network.transport(false)), counting(p.network.transport(true))}
}

// acquire returns the transport for a call. release must follow.
func (p *pool) acquire(public bool) *http.Transport {
	p.calls.Add(1)
	if public {
		return p.current.Load().public
	}
	return p.current.Load().named
}

// release ends a call. It bounds the idle connections, because Transport.MaxIdleConns closes none that speaks HTTP/2.
func (p *pool) release(failed bool) {
	if failed && p.failures.Add(1)%failuresPerTransport == 0 {
		p.current.Swap(p.newTransports()).closeIdle()
	}
	if calls := p.calls.Add(-1); p.open.Load()-calls > p.maxIdle {
		p.current.Load().closeIdle()
	}
}

func (t *transports) closeIdle() {
	t.named.CloseIdleConnections()
	t.public.CloseIdleConnections()
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
