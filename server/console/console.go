package console

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/server/authorized"
)

var validPrefix = regexp.MustCompile(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*$`)

// New returns a console. Close it when it is no longer served.
func New(opt Options) (*Handler, error) {
	opt.Prefix = strings.TrimSuffix(opt.Prefix, "/")
	opt.Logger = cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	switch {
	case opt.Admin == nil:
		return nil, broker.ErrInvalid.With("the console needs Options.Admin")
	case !validPrefix.MatchString(opt.Prefix):
		return nil, broker.ErrInvalid.With("the console's prefix must be a path such as /parley, got %q", opt.Prefix)
	}
	if err := CheckTraceURL(opt.TraceURL); err != nil {
		return nil, err
	}
	h := &Handler{opt: opt, admin: authorized.New(opt.Admin), largeForms: make(chan struct{}, maxLargeForms)}
	if opt.OIDC != nil {
		if err := h.enableOIDC(*opt.OIDC); err != nil {
			return nil, err
		}
	}
	h.background = newBackground()
	h.snapshots.admin, h.snapshots.background = opt.Admin, h.background
	h.pages = h.parsePages()
	h.routes = http.StripPrefix(opt.Prefix, h.newMux())
	return h, nil
}

// CheckTraceURL validates a value of Options.TraceURL.
func CheckTraceURL(pattern string) error {
	u, err := url.Parse(strings.ReplaceAll(pattern, TraceIDPlaceholder, "0"))
	if pattern != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || !strings.Contains(pattern, TraceIDPlaceholder)) {
		return broker.ErrInvalid.With("the trace URL must be an http or https URL that contains %s, such as http://localhost:16686/trace/%[1]s; got %q", TraceIDPlaceholder, pattern)
	}
	return nil
}

// contentSecurityPolicy allows no inline script or style, and nothing from another origin.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Content-Security-Policy", contentSecurityPolicy)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Cache-Control", "no-store")
	switch {
	case !h.allowsHost(r):
		http.Error(w, "The console listens on loopback and does not answer to this host name. Use localhost, or add the name to host.console.allowed_hosts.", http.StatusForbidden)
	case crossOrigin.Check(r) != nil && !h.allowsOrigin(r):
		http.Error(w, "The console accepts changes only from its own pages. Behind a proxy, pass on the Host header with its port, or add the public name to host.console.allowed_hosts.", http.StatusForbidden)
	case r.URL.Path == h.opt.Prefix:
		http.Redirect(w, r, h.url(""), http.StatusSeeOther)
	default:
		h.routes.ServeHTTP(w, r)
	}
}

var crossOrigin http.CrossOriginProtection

// allowsHost defends a listener on loopback against DNS rebinding, by which a web page could reach it under the page's own name.
func (h *Handler) allowsHost(r *http.Request) bool {
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); !ok || !local.IP.IsLoopback() {
		return true
	}
	name := strings.ToLower(r.Host)
	if host, _, err := net.SplitHostPort(name); err == nil {
		name = host
	}
	if ip, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return true
	}
	return name == "localhost" || h.isAllowedHost(name)
}

// isAllowedHost ignores the port of an entry, as allowsHost does that of a request.
func (h *Handler) isAllowedHost(name string) bool {
	return slices.ContainsFunc(h.opt.AllowedHosts, func(allowed string) bool {
		return strings.EqualFold((&url.URL{Host: allowed}).Hostname(), strings.Trim(name, "[]"))
	})
}

// allowsOrigin accepts a form from an allowed host whose proxy has replaced the Host header. Only over plain HTTP is that needed: otherwise
// browsers send Sec-Fetch-Site, which decides.
func (h *Handler) allowsOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && r.Header.Get("Sec-Fetch-Site") == "" && h.isAllowedHost(origin.Hostname())
}
