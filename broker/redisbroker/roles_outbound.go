package redisbroker

import (
	"context"
	"net/netip"
	"strings"

	"parley/internal/model"
)

var _ model.CircuitReporter = (*Broker)(nil)

// ReportCircuit implements model.CircuitReporter.
func (b *Broker) ReportCircuit(ctx context.Context, c model.CircuitChange) error {
	return b.hosts.ReportCircuit(ctx, c)
}

// ServerAddresses returns the address of every Redis server and Sentinel that b has connected to, so that a host can keep handlers away from them.
func (b *Broker) ServerAddresses() []netip.AddrPort {
	if b.line != nil {
		return b.line.Peers()
	}
	if embedded, err := netip.ParseAddrPort(strings.TrimPrefix(b.URL(), "redis://")); err == nil {
		return []netip.AddrPort{embedded}
	}
	return nil
}
