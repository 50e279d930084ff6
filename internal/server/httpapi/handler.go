package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/sync/semaphore"

	"parley/client"
	"parley/internal/server/authorized"
)

// Handler serves the API. It is safe for concurrent use.
type Handler struct {
	options   Options
	admin     *authorized.Layer
	routeByID map[string]*route
	client    *client.Client // only for what follows an authorized call, and for workflow tasks, which the guard checks
	mux       *http.ServeMux
	api       huma.API
	webhooks  atomic.Pointer[map[string]*endpoint]

	rejections rejectionLog
	sessions   atomic.Pointer[sessionList] // the latest that has further pages

	requests, streams, deliveries gauge // under way
	bodies, deliveryBodies        gauge // bytes in memory

	decoding  *semaphore.Weighted // bytes of decoded JSON
	documents *semaphore.Weighted // one at a time

	draining context.Context // ends with Drain
	drain    context.CancelFunc
}

// New returns the API of opt.Admin's namespace. It fails only for an invalid webhook.
func New(opt Options) (*Handler, error) {
	opt = opt.withDefaults()
	h := &Handler{options: opt, admin: authorized.New(opt.Admin), client: opt.Admin.Client(), mux: http.NewServeMux()}
	h.requests.limit, h.streams.limit, h.deliveries.limit = int64(opt.Limits.MaxRequests), int64(opt.Limits.MaxStreams), int64(opt.Limits.MaxRequests)
	h.routeByID = map[string]*route{}
	h.bodies.limit, h.deliveryBodies.limit = maxBodyMemory-maxDecodingMemory, maxBodyMemory-maxDecodingMemory
	h.decoding, h.documents = semaphore.NewWeighted(maxDecodingMemory), semaphore.NewWeighted(1)
	h.rejections.windows = map[rejectionKey]*rejectionWindow{}
	serveWebhooks, err := h.PrepareWebhooks(opt.Webhooks)
	if err != nil {
		return nil, err
	}
	serveWebhooks()
	h.draining, h.drain = context.WithCancel(context.Background())
	h.api = huma.NewAPI(humaConfig(), adapter{h})
	for _, add := range []func(){
		h.sendRoutes, h.receiveRoutes, h.workflowTaskRoutes, h.queueJobRoutes, h.dialogRoutes, h.queueRoutes, h.messageRoutes, h.deadLetterRoutes, h.jobRoutes, h.bulkRoutes,
		h.sessionRoutes, h.definitionRoutes, h.pluginRoutes, h.diagnosisRoutes, h.eventRoutes, h.webhookRoutes, h.handshakeRoutes, h.commandRoutes,
	} {
		add()
	}
	document := sync.OnceValues(h.openAPI)
	h.mount("GET /openapi.json", &route{path: "/openapi.json", scope: scopePublic}, func(c *call) { c.writeDocument(document()) })
	for _, prefix := range []string{"/v1/", "/hooks/"} {
		h.mount(prefix, &route{path: prefix, scope: scopePublic}, h.noRoute)
	}
	h.mux.HandleFunc("/", h.fallback)
	return h, nil
}

func (h *Handler) mount(pattern string, rt *route, next func(*call)) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { h.serve(rt, w, r, next) })
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		// Set for every request, because net/http reads the rest of a rejected body too.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(h.options.Limits.BodyTimeout))
	}
	if isChange(r) && hasLostSegment(r.URL.EscapedPath()) {
		h.serve(&route{path: "/", scope: scopePublic}, w, r, func(c *call) { c.fail(errLostSegment) })
		return
	}
	h.mux.ServeHTTP(w, r)
}

// Drain ends event streams, makes long polls return without messages and pauses resubmit jobs and bulk actions, now and from now on.
// Other requests run to their end. Call it when the server starts to shut down.
func (h *Handler) Drain() { h.drain() }

// untilDrained returns a context that also ends with Drain.
func (h *Handler) untilDrained(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(h.draining, cancel)
	return ctx, func() { stop(); cancel() }
}

func (h *Handler) fallback(w http.ResponseWriter, r *http.Request) {
	if h.options.Fallback != nil {
		h.options.Fallback.ServeHTTP(w, r)
		return
	}
	h.serve(&route{path: "/", scope: scopePublic}, w, r, h.noRoute)
}

// noRoute answers 405 if the path has other methods, and else 404.
func (h *Handler) noRoute(c *call) {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		other := *c.r
		other.Method = method
		if _, pattern := h.mux.Handler(&other); strings.HasPrefix(pattern, method) {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 {
		c.fail(newProblem(http.StatusNotFound, "RouteNotFound", "there is no such route: /openapi.json lists them; write a slash in a name as %2F"))
		return
	}
	c.Header().Set("Allow", strings.Join(allowed, ", "))
	c.fail(newProblem(http.StatusMethodNotAllowed, "MethodNotAllowed", "this path takes "+strings.Join(allowed, " or ")))
}
