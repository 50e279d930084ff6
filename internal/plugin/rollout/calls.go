package rollout

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// maxRecorded is how many bytes of requests and responses are kept of one attempt. A shadow does not repeat one with more.
const maxRecorded = 1 << 20

// recording holds the HTTP calls and SQL statements of the real attempt, and replays them to a shadow. A shadow never calls out.
type recording struct {
	next       model.HTTPInterceptor // of the original invocation; may be nil
	calls      []*recordedCall
	statements []*recordedStatement
	bytes      atomic.Int64

	found   differences
	stopped string // http or sql, if the shadow made such a call that has no record
}

type recordedCall struct {
	method, url string
	body        []byte
	resp        *model.HTTPResponse
	err         error
	cancelled   bool // the handler did not wait for the headers
	replayed    bool
}

// record is the model.HTTPInterceptor of the real attempt.
func (r *recording) record(req *model.HTTPRequest, live model.HTTPTransport) (model.HTTPTransport, error) {
	if r.next != nil {
		var err error
		if live, err = r.next(req, live); err != nil {
			return nil, err
		}
	}
	if r.bytes.Add(int64(len(req.Body))) > maxRecorded {
		return live, nil
	}
	c := &recordedCall{method: req.Method, url: req.URL.String(), body: req.Body}
	r.calls = append(r.calls, c)
	return func(ctx context.Context) (*model.HTTPResponse, error) {
		resp, err := live(ctx)
		if resp == nil || r.bytes.Add(int64(resp.Offset+len(resp.Body))) <= maxRecorded {
			c.resp, c.err, c.cancelled = resp, err, resp == nil && ctx.Err() != nil
		}
		return resp, err
	}, nil
}

func (r *recording) tooLarge() bool { return r.bytes.Load() > maxRecorded }

// replay is the model.HTTPInterceptor of the shadow. It matches by method and URL, and prefers a record with the same body. Headers are not compared.
func (r *recording) replay(req *model.HTTPRequest, _ model.HTTPTransport) (model.HTTPTransport, error) {
	url := req.URL.String()
	matches := func(c *recordedCall) bool { return !c.replayed && c.method == req.Method && c.url == url }
	i := slices.IndexFunc(r.calls, func(c *recordedCall) bool { return matches(c) && slices.Equal(c.body, req.Body) })
	if i < 0 {
		i = slices.IndexFunc(r.calls, matches)
	}
	if i < 0 {
		r.stopped = "http"
		return nil, fmt.Errorf("the running version made no such %s call", req.Method)
	}
	c := r.calls[i]
	c.replayed = true
	r.found.bodies(fmt.Sprintf("http[%d].body", i), c.body, req.Body)
	return c.answer, nil
}

func (c *recordedCall) answer(ctx context.Context) (*model.HTTPResponse, error) {
	if c.cancelled { // the shadow must give up as the running version did
		<-ctx.Done()
		return nil, fmt.Errorf("%w: %w", outbound.ErrNoResponse, ctx.Err())
	}
	return c.resp, c.err
}

// differences names the request bodies that differ, and http or sql if the shadow made more or fewer calls.
func (r *recording) differences() []string {
	if r.stopped != "" { // the shadow was stopped, so it had no chance to make its remaining calls
		r.found.add(r.stopped)
		return r.found.fields
	}
	if slices.ContainsFunc(r.calls, func(c *recordedCall) bool { return !c.replayed }) {
		r.found.add("http")
	}
	if slices.ContainsFunc(r.statements, func(s *recordedStatement) bool { return !s.replayed }) {
		r.found.add("sql")
	}
	return r.found.fields
}
