package console

import (
	"cmp"
	"context"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"parley/admin"
	"parley/broker"
)

// TraceIDPlaceholder stands for the trace id in Options.TraceURL.
const TraceIDPlaceholder = "{trace_id}"

// Options configures New. Only Admin is required.
type Options struct {
	Admin *admin.Admin
	// Prefix is the path under which the handler is mounted, such as "/parley". Requests must still carry it: do not use http.StripPrefix.
	Prefix string
	// TraceURL links traces to Jaeger or Tempo, such as "https://jaeger.example/trace/{trace_id}".
	TraceURL string
	// AllowedHosts are the names, besides localhost, under which a listener on loopback may be reached, as through a reverse proxy.
	AllowedHosts []string
	// Logger receives internal errors. Nil discards them.
	Logger *slog.Logger
}

// Handler serves the console. It is safe for concurrent use.
type Handler struct {
	opt    Options
	admin  *admin.Admin
	routes http.Handler
	pages  map[string]*template.Template

	logins    localLogins
	snapshots snapshotCache
	scans     searches[deadLetterScan]
	traces    searches[traceSearch]
	jobs      jobList

	largeForms chan struct{} // holds a value for each one in memory

	life       context.Context // ends at Close
	end        context.CancelFunc
	closing    sync.Mutex // orders the start of background work with Close
	background sync.WaitGroup
}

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
	h := &Handler{opt: opt, admin: opt.Admin, largeForms: make(chan struct{}, maxLargeForms)}
	h.life, h.end = context.WithCancel(context.Background())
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

// Close cancels searches and jobs, and waits for them. A cancelled bulk resubmit can be resumed. It does not close the Admin's client.
func (h *Handler) Close() {
	h.closing.Lock()
	h.end()
	h.closing.Unlock()
	h.background.Wait()
}

// spawn runs work that outlives its request. After Close it runs it at once, with a context that has ended.
func (h *Handler) spawn(work func()) {
	h.closing.Lock()
	defer h.closing.Unlock()
	if h.life.Err() != nil {
		go work()
		return
	}
	h.background.Go(work)
}

// invalidate discards cached views after a change, so that the next page shows its result.
func (h *Handler) invalidate() {
	h.snapshots.invalidate()
	h.scans.clear()
	h.traces.clear()
}
