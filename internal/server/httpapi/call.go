package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/server/httpapi/internal/param"
)

// call is one request under way. As its http.ResponseWriter it records the status, and bounds each write.
type call struct {
	http.ResponseWriter
	h     *Handler
	r     *http.Request
	route *route

	ctx       context.Context // of r, with the principal and the actor
	principal api.Principal
	secret    string
	body      []byte
	// decoded, if set, returns the memory for decoding the body. The response calls it first, so that a slow reader holds none.
	decoded func()

	pluginWebhook *PluginWebhook // that a delivery is for, once it is found
	answerAt      time.Time      // the response is held back until then

	rejection   rejection // of a webhook delivery
	respondWith int       // overrides the route's status
	status      int       // as written
	writeErr    error     // of the first write that failed
	// undelivered, if set, is called when the response could not be written.
	undelivered func()
}

type callKey struct{}

func callOf(ctx context.Context) *call { return ctx.Value(callKey{}).(*call) }

func (c *call) successStatus() int { return cmp.Or(c.respondWith, c.route.status, http.StatusOK) }

// WriteHeader implements http.ResponseWriter.
func (c *call) WriteHeader(status int) {
	if c.status == 0 {
		if c.status = status; c.decoded != nil {
			c.decoded()
		}
		c.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter. It reports no error, because huma would panic over a client that has gone; see writeErr.
func (c *call) Write(p []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	if c.writeErr == nil {
		_ = http.NewResponseController(c.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
		_, c.writeErr = c.ResponseWriter.Write(p)
	}
	return len(p), nil
}

// flush sends what was written, and reports whether all of it went out.
func (c *call) flush() bool {
	if c.writeErr == nil {
		c.writeErr = http.NewResponseController(c.ResponseWriter).Flush()
	}
	return c.writeErr == nil
}

// param returns a segment of the path.
func (c *call) param(name string) string { return unmarkSegment(c.r.PathValue(name)) }

// handle returns the conversation handle in the path. SQL Server prints them in capitals.
func (c *call) handle() string { return strings.ToLower(c.param("handle")) }

// entity returns the queue, topic, subscription or dead-letter queue in the path, in its canonical form.
func (c *call) entity() string {
	return broker.ParsePath(cmp.Or(c.param("queue"), c.param("topic"))).String()
}

// deadLetters returns the dead-letter queue of the entity in the path.
func (c *call) deadLetters() string { return convert.DeadLetterPath(c.entity()) }

// sequenceNumber returns the number in the path, or 0 if it is none, which the guard rejects.
func (c *call) sequenceNumber() int64 {
	n, err := strconv.ParseInt(c.param("sequence_number"), 10, 64)
	if err != nil || n < 0 {
		return 0
	}
	return n
}

func invalid(format string, args ...any) error { return broker.ErrInvalid.With(format, args...) }

// waitOf returns how long a request may wait.
func waitOf(wait param.Duration, otherwise time.Duration) (time.Duration, error) {
	if !wait.Set {
		return otherwise, nil
	}
	if wait.Value > maxWait {
		return 0, invalid("wait must be at most %v, got %v", maxWait, wait.Value)
	}
	return wait.Value, nil
}
