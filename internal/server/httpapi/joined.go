package httpapi

import (
	"context"
	"encoding/json/v2"
	"net/http"
	"net/textproto"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/net/http/httpguts"

	"parley/api"
	"parley/broker"
	"parley/internal/text/usertext"
)

const maxJoined = 100

// joinedRequest has requests that a client has made at the same time. Each is served as if it had come alone.
type joinedRequest struct {
	Items []joinedCall `json:"items" nullable:"false" minItems:"1" maxItems:"100"`
}

type joinedCall struct {
	Route      string            `json:"route" enum:"batch,jobs" doc:"The last segment of the path that it would be posted to"`
	Headers    map[string]string `json:"headers,omitempty" doc:"Its own headers, such as Idempotency-Key and Traceparent"`
	Body       string            `json:"body,omitempty"`
	BodyBase64 []byte            `json:"body_base64,omitempty" doc:"In place of body"`
}

type joinedAnswers struct {
	Items []joinedAnswer `json:"items" nullable:"false"`
}

type joinedAnswer struct {
	Sent  *api.Sent `json:"sent,omitempty" doc:"The answer of batch"`
	Job   *api.Job  `json:"job,omitempty" doc:"The answer of jobs"`
	Error *problem  `json:"error,omitempty"`
}

func (h *Handler) joinedRoute(g group) {
	add(g, "POST /v1/queues/{queue}/joined", route{
		id: "sendJoined", summary: "Make several sends or job starts in one request", need: api.PermissionSend, scope: scopeEnqueue,
		description: "Each item succeeds or fails by itself, in no particular order. The answer has them in the order of the request.",
		format:      formatMessages, rawBody: map[string]*huma.Schema{"application/json": schemaOf[joinedRequest](h)},
	}, h.sendJoined)
}

// sendJoined serves the items concurrently, so that the client library joins them into few calls of Redis.
func (h *Handler) sendJoined(ctx context.Context, c *call, _ *none) (joinedAnswers, error) {
	if c.r.Header.Get("Idempotency-Key") != "" {
		return joinedAnswers{}, invalid("an Idempotency-Key belongs in the headers of each item, not in those of the whole request")
	}
	text := usertext.TrimMark(c.body)
	if err := checkJSON("the body", text, http.StatusUnprocessableEntity); err != nil {
		return joinedAnswers{}, err
	}
	var request joinedRequest
	if json.Unmarshal(text, &request, json.RejectUnknownMembers(true)) != nil || len(request.Items) == 0 {
		return joinedAnswers{}, invalid(`the body must be one JSON object such as {"items":[{"route":"jobs","body":"text"}]}`)
	}
	if len(request.Items) > maxJoined {
		return joinedAnswers{}, broker.ErrMessageSize.With("the request has %d items, and the limit is %d: split it", len(request.Items), maxJoined)
	}
	answers := make([]joinedAnswer, len(request.Items))
	var serving sync.WaitGroup
	for i, item := range request.Items {
		serving.Go(func() {
			reserveStack(i)
			if err := h.serveJoined(ctx, c, item, &answers[i]); err != nil {
				answers[i] = joinedAnswer{Error: c.describe(err)}
			}
		})
	}
	serving.Wait()
	return joinedAnswers{answers}, nil
}

// reserveStack grows a new goroutine's stack once, while that is cheap. Growing it in steps, deep within a send, took a quarter of the send's time.
//
//go:noinline
func reserveStack(index int) byte {
	var frame [12 << 10]byte
	return frame[index%len(frame)]
}

// unsentHeaders takes the response headers of an item.
type unsentHeaders struct{ http.ResponseWriter }

// Header implements http.ResponseWriter.
func (unsentHeaders) Header() http.Header { return http.Header{} }

func (h *Handler) serveJoined(ctx context.Context, whole *call, item joinedCall, answer *joinedAnswer) (err error) {
	id := map[string]string{"batch": "sendBatchToQueue", "jobs": "startJob"}[item.Route]
	if id == "" || item.Body != "" && item.BodyBase64 != nil {
		return invalid("an item has the route batch or jobs, and either body or body_base64")
	}
	c := &call{ResponseWriter: unsentHeaders{}, h: h, r: new(*whole.r), route: h.routeByID[id], ctx: ctx, principal: whole.principal}
	c.r.Header, c.body = http.Header{}, append(item.BodyBase64, item.Body...)
	for name, value := range item.Headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return invalid("the header %.100q has a control character, or is no valid name", name)
		}
		c.r.Header.Add(name, textproto.TrimString(value))
	}
	if err := c.checkParameters(); err != nil {
		return err
	}
	if item.Route == "batch" {
		answer.Sent = new(api.Sent)
		*answer.Sent, err = h.sendBatch(ctx, c, nil)
	} else {
		answer.Job = new(api.Job)
		*answer.Job, err = h.startQueueJob(ctx, c, nil)
	}
	return err
}
