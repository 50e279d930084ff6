package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"
)

// askWait is the timeout for probing what listens at an address.
const askWait = time.Second

// protectedText is the error text for a server in protected mode.
const protectedText = "is in protected mode and accepts only local connections: set a password for its user, or bind it to an address that only this machine can reach"

// whoAnswers describes what listens at addr, with a remedy, if it is not a Redis that speaks the URL's protocol. It returns "" if that is unknown or nothing
// listens. conf is nil without TLS.
func whoAnswers(ctx context.Context, addr string, conf *tls.Config) string {
	said, err := banner(ctx, addr)
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return "is unknown: there is no host of that name; check the name in the URL"
	case errors.As(err, &dns):
		return "is unknown: its name cannot be looked up (" + dns.Err + "); check the name in the URL, and this machine's DNS settings"
	case err != nil:
		return ""
	}
	plain := bytes.HasPrefix(said, []byte("+PONG")) || bytes.HasPrefix(said, []byte("-NOAUTH")) || bytes.HasPrefix(said, []byte("-LOADING"))
	if conf != nil && !plain {
		if text := refusedTLS(tryTLS(ctx, addr, conf), len(conf.Certificates) > 0); text != "" {
			return text
		}
	}
	switch {
	case bytes.HasPrefix(said, []byte("-DENIED")):
		return protectedText
	case plain && conf != nil:
		return "does not speak TLS: use redis:// in the URL, or the port that has TLS"
	case plain:
		return ""
	case bytes.HasPrefix(said, []byte("HTTP/")):
		return "is a web server, not Redis: check the port in the URL"
	case speaksTLS(ctx, addr):
		if conf == nil {
			return "speaks TLS: use rediss:// in the URL, or the port without TLS"
		}
		return ""
	case len(said) > 0:
		line, _, _ := bytes.Cut(said, []byte("\n"))
		return "is not Redis: it answered " + quoted(line) + "; check the port in the URL"
	}
	return "accepts connections but does not answer: Redis may be hung, or another program is listening there"
}

// refusedTLS says why a connection over TLS is refused by this side or by the other, with the remedy; "" when err is about something else. shown says whether
// the client has a certificate.
func refusedTLS(err error, shown bool) string {
	var invalid x509.CertificateInvalidError
	var host x509.HostnameError
	var untrusted *tls.CertificateVerificationError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Sprintf("has a certificate that is valid from %s to %s only: renew it, or set the clock of this machine",
			invalid.Cert.NotBefore.UTC().Format(time.DateTime), invalid.Cert.NotAfter.UTC().Format(time.DateTime))
	case errors.As(err, &host) && hasNoNames(host.Certificate):
		return "has a certificate without a subjectAltName, which is valid for no name: reissue it with one, or pass the server's own certificate with --redis-ca to trust exactly that"
	case errors.As(err, &host):
		return "has a certificate for another name (" + host.Error() + "): use that name in the URL, or pass it with --redis-server-name"
	case errors.As(err, &untrusted):
		return "has a certificate that this machine does not trust (" + untrusted.Err.Error() + "): pass its CA certificate with --redis-ca"
	case err == nil:
		return ""
	}
	// The peer's rejection is a TLS alert, which the standard library exposes only as text.
	alert := certificateAlert.FindStringSubmatch(err.Error())
	switch {
	case alert == nil:
		return ""
	case !shown:
		return "requires a client certificate: pass one with --redis-cert and --redis-key"
	}
	return "does not accept the client's certificate (" + alert[1] + "): pass another with --redis-cert and --redis-key"
}

// certificateAlert matches a server's alerts about a bad or missing client certificate.
var certificateAlert = regexp.MustCompile(`remote error: tls: (handshake failure|error decrypting message|.*certificate.*)$`)

// tryTLS connects and waits for an alert, since a server rejects a client certificate only after the handshake. It sends nothing, because the resulting
// connection reset could discard the alert.
func tryTLS(ctx context.Context, addr string, conf *tls.Config) error {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	d := tls.Dialer{Config: withPinning(conf, addr)}
	c, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	_ = c.SetReadDeadline(time.Now().Add(askWait))
	_, err = c.Read(make([]byte, 1))
	return err
}

// quoted returns the start of an unknown server's reply, quoted.
func quoted(line []byte) string {
	return strings.ToValidUTF8(strings.TrimSpace(strings.Map(printable, "“"+string(line[:min(len(line), 60)])+"”")), "?")
}

func printable(r rune) rune {
	if r < ' ' || r == 0x7f {
		return -1
	}
	return r
}

// banner returns the reply from addr to a PING without TLS. The error is that of the dial.
func banner(ctx context.Context, addr string) (said []byte, err error) {
	d := net.Dialer{Timeout: askWait}
	c, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()

	_ = c.SetDeadline(time.Now().Add(askWait))
	said, n := make([]byte, 256), 0
	if _, err := c.Write([]byte("PING\r\n")); err == nil {
		n, _ = c.Read(said)
	}
	return said[:n], nil // an error without bytes counts as silence
}

// speaksTLS reports whether a TLS server listens at addr. Its identity is not verified: nothing is sent to it.
func speaksTLS(ctx context.Context, addr string) bool {
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: askWait}, Config: &tls.Config{InsecureSkipVerify: true}}
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	c, err := d.DialContext(ctx, "tcp", addr)
	if err == nil {
		_ = c.Close()
		return true
	}
	return strings.Contains(err.Error(), "remote error: tls")
}
