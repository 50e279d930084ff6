package http

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"parley/sdk"
	"parley/sdk/abi"
)

const (
	useWorker = "remove it, or make this call from a worker outside the sandbox"
	useHostCA = "remove it, and name the server's CA in host.outbound.ca of the config file"
)

func unsupported(setting, remedy string) error {
	return &sdk.HTTPError{Code: abi.ErrInvalid, Text: "the host makes a plugin's connections, and cannot apply " + setting + ": " + remedy}
}

// checkSettings rejects the settings that decide whom a connection reaches, or how it is secured. Those that only tune it are accepted.
func checkSettings(t *http.Transport, to *url.URL, dial dialError) error {
	if t.Protocols != nil && !t.Protocols.HTTP1() {
		return unsupported("Transport.Protocols", "allow HTTP/1 too; the host uses HTTP/2 where an HTTPS server offers it")
	}
	if to.Scheme == "https" {
		//lint:ignore SA1019 programs still set DialTLS
		if t.DialTLSContext != nil || t.DialTLS != nil {
			return unsupported("Transport.DialTLSContext or DialTLS", useWorker)
		}
		if err := checkTLS(t.TLSClientConfig, to.Hostname()); err != nil {
			return err
		}
	}
	dialer, network, address := dial.ParleyDial()
	switch {
	case !strings.HasPrefix(network, "tcp") || !isAddressOf(to, address):
		return unsupported("a dial function that connects to "+network+" "+address, "put the server's host and port in the URL")
	case dialer.Control != nil || dialer.ControlContext != nil:
		return unsupported("Dialer.Control or ControlContext", "remove it; grants and host.outbound.deny_networks restrict addresses")
	case dialer.Resolver != nil && dialer.Resolver.Dial != nil:
		return unsupported("Dialer.Resolver", useWorker)
	case dialer.LocalAddr != nil:
		return unsupported("Dialer.LocalAddr", useWorker)
	}
	return nil
}

func isAddressOf(to *url.URL, address string) bool {
	defaultPort := "80"
	if to.Scheme == "https" {
		defaultPort = "443"
	}
	host, port, _ := net.SplitHostPort(address) // a malformed one has no port
	isPunycode := strings.Contains(host, "xn--") && strings.ContainsFunc(to.Host, func(r rune) bool { return r > unicode.MaxASCII })
	sameHost := isPunycode || strings.EqualFold(host, to.Hostname())
	return sameHost && port == cmp.Or(to.Port(), defaultPort)
}

func checkTLS(c *tls.Config, hostname string) error {
	if c == nil {
		return nil
	}
	const allowBothVersions = "allow TLS 1.2 and 1.3, of which the host uses the latest that the server has"
	isNotHTTP := func(protocol string) bool { return protocol != "h2" && protocol != "http/1.1" }
	for _, field := range []struct {
		name   string
		isSet  bool
		remedy string
	}{
		{"Certificates", len(c.Certificates) > 0, useWorker},
		{"GetClientCertificate", c.GetClientCertificate != nil, useWorker},
		{"RootCAs", c.RootCAs != nil && !isSystemPool(c.RootCAs), useHostCA},
		{"InsecureSkipVerify", c.InsecureSkipVerify, useHostCA},
		{"VerifyPeerCertificate", c.VerifyPeerCertificate != nil, useWorker},
		{"VerifyConnection", c.VerifyConnection != nil, useWorker},
		{"ServerName", c.ServerName != "" && !strings.EqualFold(c.ServerName, hostname), "put that name in the URL"},
		{"MinVersion", c.MinVersion > tls.VersionTLS12, allowBothVersions},
		{"MaxVersion", c.MaxVersion != 0 && c.MaxVersion < tls.VersionTLS13, allowBothVersions},
		{"CipherSuites", len(c.CipherSuites) > 0, useWorker},
		{"CurvePreferences", len(c.CurvePreferences) > 0, useWorker},
		{"NextProtos", slices.ContainsFunc(c.NextProtos, isNotHTTP), useWorker},
		{"EncryptedClientHelloConfigList", c.EncryptedClientHelloConfigList != nil, useWorker},
		{"KeyLogWriter", c.KeyLogWriter != nil, useWorker},
		{"Time", c.Time != nil, useWorker},
	} {
		if field.isSet {
			return unsupported("tls.Config."+field.name, field.remedy)
		}
	}
	return nil
}

func isSystemPool(pool *x509.CertPool) bool {
	system, err := x509.SystemCertPool()
	return err == nil && pool.Equal(system)
}
