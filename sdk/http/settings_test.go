package http

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/sdk/abi"
)

type dialed struct {
	dialer  net.Dialer
	address string
}

func (d *dialed) ParleyDial() (*net.Dialer, string, string) { return &d.dialer, "tcp", d.address }

// acceptedFields are all that checkSettings lets pass. A field that a new version of Go adds must be rejected or listed here.
var acceptedFields = strings.Fields(
	// Applied by net/http or roundTripThroughHost:
	`Proxy Dial DialContext TLSClientConfig DisableCompression ResponseHeaderTimeout MaxResponseHeaderBytes ` +
		// Only for proxies, servers or Encrypted Client Hello:
		`OnProxyConnectResponse ProxyConnectHeader GetProxyConnectHeader NameToCertificate GetCertificate GetConfigForClient ClientAuth ClientCAs
		PreferServerCipherSuites SessionTicketKey UnwrapSession WrapSession EncryptedClientHelloRejectionVerify GetEncryptedClientHelloKeys
		EncryptedClientHelloKeys ` +
		// Tuning of connections, which the host owns:
		`TLSHandshakeTimeout DisableKeepAlives MaxIdleConns MaxIdleConnsPerHost MaxConnsPerHost IdleConnTimeout ExpectContinueTimeout TLSNextProto
		WriteBufferSize ReadBufferSize ForceAttemptHTTP2 HTTP2 Rand SessionTicketsDisabled ClientSessionCache DynamicRecordSizingDisabled Renegotiation
		Timeout Deadline DualStack FallbackDelay KeepAlive KeepAliveConfig Cancel`)

func TestEveryFieldIsAcceptedOnPurposeOrRejectedByName(t *testing.T) {
	values := map[string]any{
		"Protocols": &http.Protocols{}, "RootCAs": x509.NewCertPool(), "InsecureSkipVerify": true, "ServerName": "other.test",
		"MinVersion": uint16(tls.VersionTLS13), "MaxVersion": uint16(tls.VersionTLS12), "KeyLogWriter": io.Discard,
		"LocalAddr": &net.TCPAddr{}, "Resolver": &net.Resolver{Dial: new(net.Dialer).DialContext},
	}
	transport, dial := &http.Transport{TLSClientConfig: &tls.Config{}}, &dialed{address: "api.test:443"}
	for _, settings := range []any{transport, transport.TLSClientConfig, &dial.dialer} {
		for field, value := range reflect.ValueOf(settings).Elem().Fields() {
			switch {
			case !field.IsExported() || slices.Contains(acceptedFields, field.Name):
				continue
			case value.Kind() == reflect.Func:
				value.Set(reflect.MakeFunc(field.Type, nil))
			case value.Kind() == reflect.Slice:
				value.Set(reflect.MakeSlice(field.Type, 1, 1))
			case values[field.Name] != nil:
				value.Set(reflect.ValueOf(values[field.Name]))
			}
			err := checkSettings(transport, &url.URL{Scheme: "https", Host: "api.test"}, dial)
			if !errors.Is(err, abi.ErrInvalid) || !strings.Contains(err.Error(), field.Name) {
				t.Errorf("%s: %v", field.Name, err)
			}
			value.SetZero()
		}
	}
}

func TestADialFunctionMustConnectToTheURLsServer(t *testing.T) {
	for _, c := range []struct {
		scheme, host, address string
		accepted              bool
	}{
		{"https", "API.test", "api.test:443", true},
		{"http", "[::1]", "[::1]:80", true},
		{"https", "bücher.test:8443", "xn--bcher-kva.test:8443", true},
		{"https", "api.test", "api.test:8443", false},
		{"https", "api.test", "socks.test:443", false},
	} {
		err := checkSettings(&http.Transport{}, &url.URL{Scheme: c.scheme, Host: c.host}, &dialed{address: c.address})
		if (err == nil) != c.accepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
