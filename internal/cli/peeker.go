package cli

import (
	"context"
	"net/netip"
	"sync/atomic"

	"parley/broker"
)

// peeker has plugins peek at queues through a connection that is made after
// their modules are loaded.
type peeker struct{ client atomic.Pointer[connection] }

// use has every call from now on go through c.
func (p *peeker) use(c *connection) { p.client.Store(c) }

// serverAddresses are those of the broker; none before the connection is made.
func (p *peeker) serverAddresses() []netip.AddrPort {
	if c := p.client.Load(); c != nil && c.addresses != nil {
		return c.addresses()
	}
	return nil
}

// Peek implements broker.Peeker.
func (p *peeker) Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error) {
	c := p.client.Load()
	if c == nil {
		return nil, broker.ErrUnreachable.With("peek %s: not connected yet", path)
	}
	return c.Peek(ctx, path, from, limit)
}

// Retained implements broker.Retainer.
func (p *peeker) Retained(ctx context.Context, handle string) ([]broker.RetainedMessage, error) {
	c := p.client.Load()
	if c == nil {
		return nil, broker.ErrUnreachable.With("look at conversation %s: not connected yet", handle)
	}
	return c.Retained(ctx, handle)
}
