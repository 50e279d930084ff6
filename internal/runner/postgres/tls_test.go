//go:debug x509usefallbackroots=1

package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http/httptest"
	"sync"
	"testing"
)

// publiclyTrusted has a certificate for 127.0.0.1, which stands in for the system's roots in this test process.
var publiclyTrusted = sync.OnceValue(func() *tls.Config {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	x509.SetFallbackRoots(roots)
	return &tls.Config{Certificates: server.TLS.Certificates}
})

// getsLogin answers one client's request for TLS, and reports whether the client goes on to log in.
func getsLogin(listener net.Listener, config *tls.Config) bool {
	defer func() { _ = listener.Close() }()
	conn, err := listener.Accept()
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	const sslRequestBytes = 8
	_, _ = io.CopyN(io.Discard, conn, sslRequestBytes)
	_, _ = io.WriteString(conn, "S")
	_, err = io.CopyN(io.Discard, tls.Server(conn, config), 1)
	return err == nil
}

// Anybody can get a publicly trusted certificate for a host of their own.
func TestVerifyCAWithoutARootFileChecksTheHostName(t *testing.T) {
	t.Parallel()
	config := publiclyTrusted()
	for host, want := range map[string]bool{"127.0.0.1": true, "localhost": false} {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		_, port, _ := net.SplitHostPort(listener.Addr().String())
		got := make(chan bool)
		go func() { got <- getsLogin(listener, config) }()
		_, err := connect(t.Context(), "postgres://parley:secret@"+net.JoinHostPort(host, port)+"/parley?sslmode=verify-ca")
		_ = listener.Close()
		if loggedIn := <-got; loggedIn != want {
			t.Errorf("logged in to %s: %v, want %v (%v)", host, loggedIn, want, err)
		}
	}
}
