package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

// heartbeatEvery keeps proxies from closing an idle stream. It must stay below writeTimeout, which ends an HTTP/2 stream without writes.
const heartbeatEvery = 15 * time.Second

type eventsInput struct {
	param.Page
	param.Events
}

type streamInput struct {
	param.Events
	After       string `query:"after" doc:"Start after the event with this id. Without it or since, the stream starts now"`
	LastEventID string `header:"Last-Event-ID" doc:"As after, and overrides it; EventSource sends it when it reconnects"`
}

func (h *Handler) eventRoutes() {
	g := group{h, "events"}
	add(g, "GET /v1/events", route{id: "listEvents", summary: "List events, oldest first", need: api.PermissionRead, scope: scopeHandler}, h.listEvents)
	addStream(g, "GET /v1/events/stream", route{
		id: "streamEvents", summary: "Follow events as server-sent events", need: api.PermissionRead, scope: scopeHandler,
		description: "The first event has the type ready. Each further one has the default type, and an Event as its data. Reconnecting with the last id misses nothing.",
	}, func(ctx context.Context, c *call, in *streamInput) (func(huma.Context), error) {
		query, err := h.streamQuery(ctx, in)
		return func(huma.Context) { h.stream(ctx, c, query) }, err
	})
}

// addStream registers a route of server-sent events. prepare can fail while a status can still be sent, or returns what writes the stream.
func addStream[I any](g group, pattern string, rt route, prepare func(ctx context.Context, c *call, in *I) (func(huma.Context), error)) {
	rt.waits, rt.streams = true, true
	op := g.operation(pattern, &rt)
	op.Responses = map[string]*huma.Response{"200": {
		Description: "The stream", Content: map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{Type: huma.TypeString}}},
	}}
	op.DefaultStatus = 200
	huma.Register(g.api, op, func(ctx context.Context, in *I) (*huma.StreamResponse, error) {
		c := callOf(ctx)
		write, err := prepare(ctx, c, in)
		if err == nil {
			return &huma.StreamResponse{Body: write}, nil
		}
		p := c.problem(err)
		if !c.shouldReconnect(p) {
			return nil, p
		}
		return &huma.StreamResponse{Body: func(huma.Context) { c.askToReconnect(p) }}, nil
	})
	g.document(&rt)
}

// shouldReconnect reports whether an EventSource has met a problem that passes. It gives up for good at any status but 200.
func (c *call) shouldReconnect(p *problem) bool {
	isTemporary := p.Status == http.StatusServiceUnavailable || p.Status == http.StatusGatewayTimeout
	return c.route.streams && isTemporary && strings.Contains(c.r.Header.Get("Accept"), "text/event-stream")
}

// askToReconnect answers with a stream that has no event, and ends.
func (c *call) askToReconnect(p *problem) {
	c.setStreamHeaders()
	_, _ = fmt.Fprintf(c, "retry: 1000\n: %s\n\n", p.Code)
}

func (c *call) setStreamHeaders() {
	c.Header().Set("Content-Type", "text/event-stream")
	c.Header().Set("Cache-Control", "no-store, no-transform") // a proxy that compresses would buffer the events
	c.Header().Set("X-Accel-Buffering", "no")                 // for nginx
}

// openStream starts a response of server-sent events. The context ends with Drain, a failed write, or the stream's close.
func (h *Handler) openStream(ctx context.Context, c *call) (context.Context, *eventStream) {
	ctx, cancel := h.untilDrained(ctx)
	c.setStreamHeaders()
	return ctx, &eventStream{call: c, end: cancel, keepAlive: ":\n\n"}
}

func (h *Handler) listEvents(ctx context.Context, c *call, in *eventsInput) (page[api.Event], error) {
	result := page[api.Event]{Items: []api.Event{}}
	after, err := decodeCursor(in.Cursor)
	if err != nil {
		return result, err
	}
	err = h.admin.Events(ctx, in.Query(after), func(e api.Event) bool {
		if len(result.Items) == in.Limit {
			result.Next = encodeCursor(result.Items[in.Limit-1].ID)
		} else {
			result.Items = append(result.Items, e)
		}
		return result.Next == ""
	})
	return result, err
}

// streamQuery returns the query of a stream, with a position to start from. It fails now if the stream would, while a status can still be sent.
func (h *Handler) streamQuery(ctx context.Context, in *streamInput) (query api.EventQuery, err error) {
	if query = in.Query(cmp.Or(in.LastEventID, in.After)); query.After == "" && query.Since.IsZero() {
		query.After, err = h.admin.EventCursor(ctx)
	}
	if err == nil {
		err = h.admin.Events(ctx, query, func(api.Event) bool { return false })
	}
	query.Follow = true
	return query, err
}

func (h *Handler) stream(ctx context.Context, c *call, query api.EventQuery) {
	ctx, s := h.openStream(ctx, c)
	defer s.close()
	// The id lets a client that is cut off before the first event resume from where it started.
	s.write("retry: 1000\nevent: ready\nid: " + eventID(cmp.Or(query.After, "0-0")) + "\ndata: {}\n\n")
	// After an error the client reconnects, and then gets it with a status.
	_ = h.admin.Events(ctx, query, func(e api.Event) bool {
		data, err := json.Marshal(e)
		return err == nil && ctx.Err() == nil && s.write("id: "+eventID(e.ID)+"\ndata: "+string(data)+"\n\n")
	})
}

// eventID makes an id safe for a header. The broker reads percent-encoding in the queue's name.
func eventID(id string) string {
	var b strings.Builder
	for _, c := range []byte(id) {
		if c <= ' ' || c >= unicode.MaxASCII {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// eventStream writes events, and a comment whenever there has been none for a while.
type eventStream struct {
	call      *call
	end       func() // called when a write fails, and by close
	keepAlive string

	mu        sync.Mutex // guards the fields below, and writes
	heartbeat *time.Timer
	closed    bool
}

func (s *eventStream) write(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	_, _ = s.call.Write([]byte(text))
	if !s.call.flush() {
		s.end()
		return false
	}
	if s.heartbeat == nil {
		s.heartbeat = time.AfterFunc(heartbeatEvery, func() { s.write(s.keepAlive) })
	}
	s.heartbeat.Reset(heartbeatEvery)
	return true
}

func (s *eventStream) close() {
	s.end()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed = true; s.heartbeat != nil {
		s.heartbeat.Stop()
	}
}
