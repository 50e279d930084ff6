package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// Call is an HTTP call that a step expects, with its answer. Cases open no socket.
type Call struct {
	Method  string            `yaml:"method,omitempty"` // GET unless stated
	URL     string            `yaml:"url"`
	Headers map[string]string `yaml:"headers,omitempty"` // the request must have these, and may have others
	Body    *string           `yaml:"body,omitempty"`    // of the request; nil: any
	Respond Response          `yaml:"respond,omitempty"`
}

// Response is the answer to a Call.
type Response struct {
	Status  int               `yaml:"status,omitempty"` // 200 unless stated
	Headers map[string]string `yaml:"headers,omitempty"`
	Body    string            `yaml:"body,omitempty"`
	Error   string            `yaml:"error,omitempty"` // in place of a response: a key of callErrors
}

var callErrors = map[string]error{"unreachable": outbound.ErrUnreachable, "no_answer": outbound.ErrNoResponse}

func (c *Call) method() string { return cmp.Or(c.Method, http.MethodGet) }

func (c *Call) check() error {
	r := &c.Respond
	_, err := outbound.NewRequest(c.Method, c.URL, nil)
	switch {
	case err != nil:
		return err
	case r.Error != "" && callErrors[r.Error] == nil:
		return fmt.Errorf("respond.error must be unreachable or no_answer, not %q", r.Error)
	case r.Error != "" && (r.Status != 0 || r.Body != "" || len(r.Headers) > 0):
		return errors.New("respond has an error and a response; remove one of them")
	case r.Status != 0 && (r.Status < 200 || r.Status > 599):
		return fmt.Errorf("respond.status must be 200 to 599, not %d", r.Status)
	}
	return nil
}

func (r *Response) answer(context.Context) (*model.HTTPResponse, error) {
	if r.Error != "" {
		return nil, callErrors[r.Error]
	}
	resp := &model.HTTPResponse{Status: cmp.Or(r.Status, http.StatusOK), Header: http.Header{}, Body: []byte(r.Body)}
	for name, value := range r.Headers {
		resp.Header.Set(name, value)
	}
	return resp, nil
}

// httpGrants returns a grant for each call that the case lists, for a plugin that states no capabilities anywhere.
func (c *Case) httpGrants() (grants []guest.Capability) {
	for i := range c.Steps {
		for _, call := range c.Steps[i].HTTP {
			req, _ := outbound.NewRequest(call.Method, call.URL, nil) // both were checked with the file
			origin, _ := outbound.OriginOf(req.URL)
			grants = append(grants, guest.ToHTTP+guest.Capability(origin.String()))
		}
	}
	return grants
}

// remote answers the calls of one step, and compares them with those that it lists.
type remote struct {
	comparison
	calls   []Call
	made    map[int]bool
	stopped bool // an unlisted call stopped the handler
}

// intercept is a model.HTTPInterceptor. Each listed call answers one request, in the order of the list.
func (r *remote) intercept(req *model.HTTPRequest, _ model.HTTPTransport) (model.HTTPTransport, error) {
	url := req.URL.String()
	for i := range r.calls {
		if c := &r.calls[i]; !r.made[i] && c.method() == req.Method && matchesURL(c.URL, url) {
			r.made[i] = true
			r.request(i, req)
			return c.Respond.answer, nil
		}
	}
	r.stopped = true
	r.differ("http", "only the calls that the step lists under http", req.Method+" "+url)
	return nil, fmt.Errorf("the step does not list the call %s %s", req.Method, url)
}

// matchesURL is like matches for a URL, but the case need not percent-encode what the host does.
func matchesURL(want, got string) bool {
	start, _ := cutEllipsis(want)
	req, err := outbound.NewRequest("", start, nil)
	return matches(want, got) || err == nil && matches(req.URL.String()+want[len(start):], got)
}

func (r *remote) request(i int, req *model.HTTPRequest) {
	c, field := &r.calls[i], fmt.Sprintf("http[%d]", i)
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		if got := req.Header.Get(name); got == "" {
			r.differ(field+".headers."+name, strconv.Quote(c.Headers[name]), nothing, i, "headers", name)
		} else if !matches(c.Headers[name], got) {
			r.differ(field+".headers."+name, strconv.Quote(c.Headers[name]), strconv.Quote(got), i, "headers", name)
		}
	}
	if c.Body != nil {
		r.body(field+".body", []byte(*c.Body), req.Body, i, "body")
	}
}

// differences returns how the calls differed, including those that were never made.
func (r *remote) differences() []Difference {
	for i := range r.calls {
		if !r.made[i] && !r.stopped {
			r.differ(fmt.Sprintf("http[%d]", i), r.calls[i].method()+" "+r.calls[i].URL, nothing, i)
		}
	}
	return r.found
}
