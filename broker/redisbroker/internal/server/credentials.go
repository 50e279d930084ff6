package server

import (
	"crypto/tls"
	"crypto/x509"

	"parley/broker"
	"parley/internal/text/pemfile"
)

// Credentials are a client's authentication and TLS trust settings, in addition to the URL. With the zero value, only the URL is used.
type Credentials struct {
	// Password of the URL's user. Defaults to the one in the URL.
	Password string
	// SentinelUser and SentinelPassword are for the Sentinels; the URL's are those of the master. Default to none.
	SentinelUser, SentinelPassword string
	// CA is a PEM file with the CAs that sign the servers' certificates. Defaults to the system's CAs.
	CA string
	// Cert and Key are the PEM files of the client certificate and its key. Default to none.
	Cert, Key string
	// ServerName is the name that server certificates must be valid for. Defaults to the host that is connected to, or one in the URL.
	ServerName string
}

// identity holds the credentials for new connections.
type identity struct {
	user, password string
	tls            *tls.Config // nil: none

	sentinelUser, sentinelPassword string // "": none
}

// forTLS returns the flag of the first TLS-only setting that is set, or "".
func (c *Credentials) forTLS() string {
	for _, s := range [][2]string{{c.CA, "redis-ca"}, {c.Cert, "redis-cert"}, {c.Key, "redis-key"}, {c.ServerName, "redis-server-name"}} {
		if s[0] != "" {
			return "--" + s[1]
		}
	}
	return ""
}

// tls builds the TLS configuration from the files.
func (c *Credentials) tls() (*tls.Config, error) {
	conf := &tls.Config{ServerName: c.ServerName, MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		text, err := pemfile.Read(c.CA)
		if err != nil {
			return nil, broker.ErrInvalid.With("--redis-ca: %v", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(text) {
			return nil, broker.ErrInvalid.With("--redis-ca: %s contains no certificate: it must begin with -----BEGIN CERTIFICATE-----", c.CA)
		}
	}
	if c.Cert == "" && c.Key == "" {
		return conf, nil
	}
	if c.Cert == "" || c.Key == "" {
		return nil, broker.ErrInvalid.With("--redis-cert and --redis-key must be used together: pass the client certificate and its key")
	}
	pair, err := pemfile.KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, broker.ErrInvalid.With("--redis-cert %s with --redis-key %s: %v", c.Cert, c.Key, err)
	}
	conf.Certificates = []tls.Certificate{pair}
	return conf, nil
}
