package outbound

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Network is how a host reaches other services. The zero value calls public addresses directly and trusts the system's CAs.
type Network struct {
	RootCAs *x509.CertPool // nil: those of the system
	Proxy   *url.URL       // nil: none. Environment variables such as HTTPS_PROXY are not read
	Allowed []netip.Prefix // see Guard
	Denied  []netip.Prefix // see Guard
	// ProxyFiltersAddresses says that Proxy refuses private addresses. Without it, the grant https://* allows no call through a proxy.
	ProxyFiltersAddresses bool
	// Broker returns the addresses of the broker, which change with its topology. nil: none.
	Broker func() []netip.AddrPort

	// Resolve and Dial replace the system's resolver and TCP dialer. nil: use the system's.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, addr netip.AddrPort) (net.Conn, error)
}

const (
	connectTimeout   = 10 * time.Second
	fallbackDelay    = 300 * time.Millisecond // before the next address is tried beside one that does not answer
	idleConnections  = 4096                   // of a plugin: one for each of thousands of workers
	idleConnTimeout  = 90 * time.Second
	maxResponseHeads = 64 << 10
	// All calls to an HTTP/2 origin share a connection, and one that times out does not close it. Only a ping finds a dead one.
	pingAfter   = 15 * time.Second
	pingTimeout = 10 * time.Second
)

// guarded is a Network as one kind of grant may use it.
type guarded struct {
	*Network
	publicOnly bool
}

func (n *Network) transport(publicOnly bool) *http.Transport {
	g := guarded{n, publicOnly}
	t := &http.Transport{
		DialContext: g.dialGuarded, TLSClientConfig: &tls.Config{RootCAs: n.RootCAs, MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: connectTimeout,
		ForceAttemptHTTP2: true, MaxIdleConns: idleConnections, MaxIdleConnsPerHost: idleConnections, IdleConnTimeout: idleConnTimeout,
		MaxResponseHeaderBytes: maxResponseHeads, HTTP2: &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout},
	}
	if n.Proxy != nil { // the operator chose the proxy, and the proxy resolves names
		t.Proxy, t.DialContext = g.viaProxy, (&net.Dialer{Timeout: connectTimeout}).DialContext
	}
	return t
}

func (n guarded) guard() Guard {
	g := Guard{Allowed: n.Allowed, Denied: n.Denied, PublicOnly: n.publicOnly}
	if n.Broker != nil {
		g.Broker = n.Broker()
	}
	return g
}

// viaProxy returns the proxy for req, after checking a literal IP address in its URL against the guard.
func (n guarded) viaProxy(req *http.Request) (*url.URL, error) {
	if n.publicOnly && !n.ProxyFiltersAddresses {
		return nil, fmt.Errorf("%w: http:https://* needs host.outbound.proxy_filters_addresses, because the proxy resolves names", ErrDenied)
	}
	origin, err := OriginOf(req.URL)
	literal := origin.Host
	if n.publicOnly && strings.HasSuffix("."+literal, ".localhost") {
		literal = "127.0.0.1"
	}
	if ip, notIP := netip.ParseAddr(literal); err == nil && notIP == nil {
		err = n.guard().Check(origin.Host, netip.AddrPortFrom(ip, uint16(origin.Port)))
	}
	return n.Proxy, err
}

// dialGuarded resolves the name once and dials only addresses that it has checked, so a name that changes its address gains nothing.
func (n guarded) dialGuarded(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, err
	}
	ips, err := n.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	guard, granted := n.guard(), strings.ToLower(strings.TrimSuffix(host, "."))
	var allowed []netip.AddrPort
	err = errors.New("the name has no address")
	for _, ip := range ips {
		addr := netip.AddrPortFrom(ip.Unmap(), uint16(port))
		if denied := guard.Check(granted, addr); denied != nil {
			err = denied
			continue
		}
		allowed = append(allowed, addr)
	}
	if len(allowed) == 0 {
		return nil, err
	}
	return n.dialFirst(ctx, allowed)
}

func (n *Network) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	if n.Resolve != nil {
		return n.Resolve(ctx, host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// dialFirst returns the first connection that succeeds. It starts the next address when one fails or is slow, so a dead IPv6 route costs little.
func (n *Network) dialFirst(ctx context.Context, addrs []netip.AddrPort) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	connected, failed := make(chan net.Conn), make(chan error, len(addrs))
	next := time.NewTimer(0)
	defer next.Stop()
	for started, failures := 0, 0; ; {
		select {
		case conn := <-connected:
			return conn, nil
		case err := <-failed:
			if failures++; failures == len(addrs) {
				return nil, err
			}
			next.Reset(0)
		case <-next.C:
			if started < len(addrs) {
				go n.dialInto(ctx, addrs[started], connected, failed)
				started++
				next.Reset(fallbackDelay)
			}
		}
	}
}

func (n *Network) dialInto(ctx context.Context, addr netip.AddrPort, connected chan<- net.Conn, failed chan<- error) {
	var conn net.Conn
	var err error
	if n.Dial != nil {
		conn, err = n.Dial(ctx, addr)
	} else {
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr.String())
	}
	if err != nil {
		failed <- err
		return
	}
	select {
	case connected <- conn:
	case <-ctx.Done(): // another address won, or time is up
		_ = conn.Close()
		failed <- ctx.Err()
	}
}
