package tracing

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"time"
)

// lookLimit is the timeout for probing which protocol an address speaks.
const lookLimit = 2 * time.Second

// advice suggests a corrected endpoint if the server at e speaks another protocol than the configured one, or returns "". The exporter itself would
// report only a broken frame or a timeout.
func (e *endpoint) advice(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	said := "http"
	if e.grpc {
		said = "grpc"
	}
	if e.tls {
		said += "s"
	}
	host := e.address()
	found := listener(ctx, host, said)
	switch {
	case found == "" || found == said:
		return ""
	case found == "other":
		return fmt.Sprintf("the server at %s is not a collector: it speaks neither HTTP nor gRPC", host)
	}
	return fmt.Sprintf("the server at %s speaks %s, not %s: use %s://%s, or the port for %s", host, protocolNames[found], protocolNames[said], found, host, protocolNames[said])
}

// protocolNames are the display names of the protocols.
var protocolNames = map[string]string{"http": "HTTP", "https": "HTTP with TLS", "grpc": "gRPC", "grpcs": "gRPC with TLS"}

// address is the host and port of e.
func (e *endpoint) address() string {
	if e.url.Port() != "" {
		return e.url.Host
	}
	port := "80"
	if e.tls {
		port = "443"
	}
	return net.JoinHostPort(e.url.Hostname(), port)
}

// listener probes the protocol at host: http, https, grpc, grpcs, other, or "" if nothing answers. If the server speaks several, it prefers
// expected.
func listener(ctx context.Context, host, expected string) string {
	order := []string{"https", "grpcs"}
	if expected == "grpcs" {
		slices.Reverse(order)
	}
	for _, name := range order {
		if secured(ctx, host, map[string]string{"https": "http/1.1", "grpcs": "h2"}[name]) {
			return name
		}
	}
	answer := ask(ctx, host)
	switch {
	case len(answer) == 0:
		return ""
	case bytes.HasPrefix(answer, []byte("HTTP/")):
		return "http"
	case len(answer) > 3 && answer[3] == 4: // the frame SETTINGS, with which HTTP/2 begins
		return "grpc"
	}
	return "other"
}

// secured reports whether a server takes TLS for that protocol.
func secured(ctx context.Context, host, protocol string) bool {
	d := &tls.Dialer{Config: &tls.Config{
		NextProtos:         []string{protocol},
		InsecureSkipVerify: true, //nolint:gosec // it asks for the protocol, and sends nothing
	}}
	c, err := d.DialContext(ctx, "tcp", host)
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	agreed := c.(*tls.Conn).ConnectionState().NegotiatedProtocol
	return agreed == protocol || agreed == "" && protocol == "http/1.1"
}

// ask sends an HTTP request and returns the first bytes that come back.
func ask(ctx context.Context, host string) []byte {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", host)
	if err != nil {
		return nil
	}
	defer func() { _ = c.Close() }()
	if end, ok := ctx.Deadline(); ok {
		_ = c.SetDeadline(end)
	}
	if _, err := fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", host); err != nil {
		return nil
	}
	answer := make([]byte, 16)
	n, _ := c.Read(answer)
	return answer[:n]
}
