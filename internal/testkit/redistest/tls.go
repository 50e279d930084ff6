package redistest

import (
	"fmt"
	"net"
	"strconv"
	"testing"
)

// tlsFiles are what a server speaks TLS with.
type tlsFiles struct {
	cert, key, ca string
	port          int
}

// TLS gives the server a second port, which speaks TLS with a certificate of a and wants none of its clients. Its replicas, its Sentinels and the other nodes of
// its cluster speak to it over TLS too.
func TLS(t testing.TB, a *Authority) Option {
	t.Helper()
	cert, key := a.Issue(t, nil)
	return TLSWith(a, cert, key)
}

// TLSWith is TLS with a certificate that may be a bad one.
func TLSWith(a *Authority, cert, key string) Option {
	return func(o *options) { o.tls = &tlsFiles{cert: cert, key: key, ca: a.File} }
}

// config are the lines of redis.conf. A Sentinel knows no cluster.
func (f *tlsFiles) config(sentinel bool) []string {
	lines := []string{
		fmt.Sprintf("tls-port %d", f.port), fmt.Sprintf("tls-cert-file %q", f.cert), fmt.Sprintf("tls-key-file %q", f.key), fmt.Sprintf("tls-ca-cert-file %q", f.ca),
		"tls-auth-clients no", "tls-replication yes",
	}
	if !sentinel {
		lines = append(lines, "tls-cluster yes")
	}
	return lines
}

// TLSAddr is the host:port at which the server speaks TLS.
func (s *Server) TLSAddr() string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.proc.opts.tls.port))
}

// ListensAt reports whether addr is one of the server's, with TLS or without.
func (s *Server) ListensAt(addr string) bool {
	return addr == s.Addr() || s.proc.opts.tls != nil && addr == s.TLSAddr()
}

// peerPort is where other servers speak to this one.
func (s *Server) peerPort() int {
	if s.proc.opts.tls != nil {
		return s.proc.opts.tls.port
	}
	return s.proc.port
}
