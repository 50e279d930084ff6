package console

import (
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/server/authorized"
	"parley/server/console/internal/openid"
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
	// OIDC adds single sign-on to the login by token.
	OIDC *OIDC
	// Logger receives internal errors and failed sign-ons. Nil discards them.
	Logger *slog.Logger
}

// Handler serves the console. It is safe for concurrent use.
type Handler struct {
	opt    Options
	admin  *authorized.Layer
	routes http.Handler
	pages  map[string]*template.Template

	provider  *openid.Provider // nil without Options.OIDC
	publicURL *url.URL         // its redirect URL

	logins    localLogins
	snapshots snapshotCache
	scans     searches[api.DeadLetterSearch]
	traces    searches[[]api.TraceStep]

	largeForms chan struct{} // holds a value for each one in memory

	background *background
}

// invalidate discards cached views after a change, so that the next page shows its result.
func (h *Handler) invalidate() {
	h.snapshots.invalidate()
	h.scans.clear()
	h.traces.clear()
}

// Close cancels searches, interrupts the bulk actions that run here, and waits for them. It does not close the Admin's client.
func (h *Handler) Close() { h.background.stop() }

// url returns the address of a page, with pairs of parameter names and values.
func (h *Handler) url(page string, pairs ...any) string { return h.link(page, url.Values{}, pairs) }

func (h *Handler) link(page string, query url.Values, pairs []any) string {
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1])
		if query.Del(name); value != "" {
			query.Set(name, value)
		}
	}
	return (&url.URL{Path: h.opt.Prefix + "/" + page, RawQuery: query.Encode()}).String()
}

func (h *Handler) queueURL(path string) string {
	return h.url("queue", "name", broker.ParsePath(path).Entity)
}

// messagesURL is queueURL for the messages, also of a job queue.
func (h *Handler) messagesURL(queue string) string {
	return h.url("queue", "name", queue, "tab", "messages")
}

func (h *Handler) messageURL(path string, seq int64) string {
	return h.url("message", "path", path, "seq", seq)
}

func (h *Handler) jobURL(queue, id, uid string) string {
	return h.url("queue/job", "name", queue, "id", id, "uid", uid)
}

// externalTraceURL returns "" unless a tracing backend is configured.
func (h *Handler) externalTraceURL(traceID string) string {
	if traceID == "" {
		return ""
	}
	return strings.ReplaceAll(h.opt.TraceURL, TraceIDPlaceholder, url.QueryEscape(traceID))
}
