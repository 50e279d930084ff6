package server

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
)

// withPinning returns conf for a connection to addr. It verifies as package tls does, with one addition: a certificate that is valid for no name,
// as with only a Common Name, is trusted if the CA file has that very certificate.
func withPinning(conf *tls.Config, addr string) *tls.Config {
	host, _, _ := net.SplitHostPort(addr)
	if conf == nil || conf.RootCAs == nil || host == "" {
		return conf
	}
	conf = conf.Clone()
	conf.InsecureSkipVerify = true // VerifyConnection takes its place
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		if hasNoNames(leaf) && isPinned(leaf, conf.RootCAs) {
			return nil
		}
		options := x509.VerifyOptions{DNSName: cmp.Or(conf.ServerName, host), Roots: conf.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		if _, err := leaf.Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return conf
}

func hasNoNames(cert *x509.Certificate) bool { return len(cert.DNSNames)+len(cert.IPAddresses) == 0 }

// isPinned reports whether cert is valid now and is itself one of roots.
func isPinned(cert *x509.Certificate, roots *x509.CertPool) bool {
	chains, _ := cert.Verify(x509.VerifyOptions{Roots: roots})
	return slices.ContainsFunc(chains, func(chain []*x509.Certificate) bool { return len(chain) == 1 })
}
