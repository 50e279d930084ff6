package server

import (
	"crypto/tls"
	"fmt"
)

// CheckHost reads the certificates and the secret that the key host of opt.Config names, as Open would.
func CheckHost(opt Options) error {
	s := &Server{opt: opt.withDefaults()}
	f := s.opt.Config
	api, console := &f.Host.API, &f.Host.Console
	if api.Listen == "" {
		return nil
	}
	if api.TLSCert != "" {
		if _, err := tls.LoadX509KeyPair(f.Path(api.TLSCert), f.Path(api.TLSKey)); err != nil {
			return f.Refuse(fmt.Errorf("the API's certificate cannot be loaded: %w", err), "host", "api")
		}
	}
	if console.OIDC == nil || console.Enabled != nil && !*console.Enabled {
		return nil
	}
	_, err := s.signOnOptions(f, console.OIDC)
	return err
}
