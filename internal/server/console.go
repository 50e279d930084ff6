package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"parley/api"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/server/httpapi"
	"parley/server/console"
)

// mountConsole serves the web console on the paths that the API does not use, unless host.console turns it off.
func (s *Server) mountConsole(opt *httpapi.Options) (err error) {
	f := s.opt.Config
	c := &f.Host.Console
	if c.Enabled != nil && !*c.Enabled {
		return nil
	}
	options := console.Options{Admin: opt.Admin, Prefix: c.Path, TraceURL: c.TraceURL, AllowedHosts: c.AllowedHosts, Logger: s.log}
	if c.OIDC != nil {
		if options.OIDC, err = s.signOnOptions(f, c.OIDC); err != nil {
			return err
		}
	}
	if s.console, err = console.New(options); err != nil {
		return f.Refuse(err, "host", "console", "trace_url")
	}
	s.onClose(func(context.Context) { s.console.Close() })
	opt.Fallback = restorePrefix(strings.TrimSuffix(c.Path, "/"), s.console)
	return nil
}

func (s *Server) signOnOptions(f *config.File, stated *config.OIDC) (opt *console.OIDC, err error) {
	opt = stated.Options()
	if opt.RootCAs, err = deploy.ReadCAs(f, stated.CA); err != nil {
		return nil, f.Refuse(err, "host", "console", "oidc", "ca")
	}
	if stated.ClientSecret == nil {
		return opt, nil
	}
	opt.ClientSecret = func() (string, error) {
		secret, err := s.readSecret(f, *stated.ClientSecret)
		if err != nil {
			return "", f.Refuse(fmt.Errorf("client_secret %w", err), "host", "console", "oidc", "client_secret")
		}
		return secret, nil
	}
	_, err = opt.ClientSecret()
	return opt, err
}

// restorePrefix puts prefix before a path that lacks it, because some proxies strip it and some do not.
func restorePrefix(prefix string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path+"/", prefix+"/") {
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = prefix+r.URL.Path, ""
		}
		next.ServeHTTP(w, r)
	})
}

// ConsoleLoginURL returns a link that logs in to the console as user once, without a token. It is "" if the console is off.
func (s *Server) ConsoleLoginURL(user api.Principal) string {
	if s.console == nil {
		return ""
	}
	return s.APIURL() + s.console.LoginPath(user)
}
