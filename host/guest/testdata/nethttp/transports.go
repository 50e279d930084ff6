package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

// transports change a clone of the default transport, by message type.
var transports = map[string]func(*http.Transport){
	"usual": func(t *http.Transport) {
		roots, _ := x509.SystemCertPool()
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
		t.DialContext = (&net.Dialer{Timeout: time.Minute, KeepAlive: time.Minute}).DialContext
		t.ResponseHeaderTimeout, t.MaxConnsPerHost = time.Minute, 1
	},
	"no compression":     func(t *http.Transport) { t.DisableCompression = true },
	"header timeout":     func(t *http.Transport) { t.ResponseHeaderTimeout = 200 * time.Millisecond },
	"short headers":      func(t *http.Transport) { t.MaxResponseHeaderBytes = 10 },
	"proxy":              func(t *http.Transport) { t.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test"}) },
	"client certificate": func(t *http.Transport) { t.TLSClientConfig = &tls.Config{Certificates: []tls.Certificate{{}}} },
	"unix socket": func(t *http.Transport) {
		t.DialContext = func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", "/tmp/api.sock") }
	},
	"checking dialer": afterDial(func(c net.Conn) error { return errors.New("private address " + c.RemoteAddr().String()) }),
	"tuning dialer":   afterDial(func(c net.Conn) error { return c.(*net.TCPConn).SetKeepAlive(true) }),
	"greeting dialer": afterDial(func(c net.Conn) error {
		_, err := c.Write([]byte("PROXY UNKNOWN\r\n"))
		return err
	}),
	"refusing dialer": func(t *http.Transport) {
		t.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("not on the list") }
	},
}

// serveOnce answers one request on the network that Go simulates inside the module, and returns its URL.
func serveOnce() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	go func() {
		defer listener.Close()
		conn, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		defer conn.Close()
		_, _ = conn.Read(make([]byte, 1000))
		_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\ninside")
	}()
	return "http://" + listener.Addr().String()
}

func afterDial(use func(net.Conn) error) func(*http.Transport) {
	return func(t *http.Transport) {
		t.DialContext = func(_ context.Context, network, address string) (net.Conn, error) {
			conn, err := net.Dial(network, address)
			if err == nil {
				err = use(conn)
			}
			return conn, err
		}
	}
}
