package server

import (
	"context"
	"net/http"
	"strings"

	"parley/api"
	"parley/server/console"
	"parley/server/httpapi"
)

// mountConsole serves the web console on the paths that the API does not use, unless host.console turns it off.
func (s *Server) mountConsole(opt *httpapi.Options) (err error) {
	f := s.opt.Config
	c := &f.Host.Console
	if c.Enabled != nil && !*c.Enabled {
		return nil
	}
	if s.console, err = console.New(console.Options{Admin: opt.Admin, Prefix: c.Path, TraceURL: c.TraceURL, AllowedHosts: c.AllowedHosts, Logger: s.log}); err != nil {
		return f.Refuse(err, "host", "console", "trace_url")
	}
	s.onClose(func(context.Context) { s.console.Close() })
	opt.Fallback = restorePrefix(strings.TrimSuffix(c.Path, "/"), s.console)
	return nil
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
