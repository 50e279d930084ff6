package outbound

import (
	"io"
	"strings"
	"testing"

	"parley/broker"
	"parley/host"
)

func TestEscapesReachTheServerAsWritten(t *testing.T) {
	t.Parallel()
	url := serve(t, func(w writer, r request) { _, _ = io.WriteString(w, r.RequestURI) }).URL
	x := newTester(t, Options{}, url)
	for written, want := range map[string]string{
		"/users/sso|42/files/a%2Fb": "/users/sso%7C42/files/a%2Fb",
		"/a b/{c}/é/%2f%3B%25":      "/a%20b/%7Bc%7D/%C3%A9/%2f%3B%25",
		"/Users('a^b')/x[0]/%2E%2E": "/Users('a%5Eb')/x[0]/%2E%2E",
		"//a/../b/?q=%2F+a|b;c&&#f": "//a/../b/?q=%2F+a|b;c&&",
		"/?name=Müller&x=%C3%BC":    "/?name=M%C3%BCller&x=%C3%BC",
		"?":                         "/?",
	} {
		if resp, err := x.get(x.session(), url+written); err != nil {
			t.Errorf("%s: %v", written, err)
		} else if string(resp.Body) != want {
			t.Errorf("%s was sent as %s, want %s", written, resp.Body, want)
		}
	}
}

func TestTracestateTravelsWithItsTrace(t *testing.T) {
	t.Parallel()
	url := serve(t, func(w writer, r request) { _, _ = io.WriteString(w, r.Header.Get("Tracestate")) }).URL
	parent := func(digit string) string { return "00-" + strings.Repeat(digit, 32) + "-00f067aa0ba902b7-01" }
	for name, c := range map[string]struct {
		span             host.TraceContext
		state, own, want string
	}{
		"without tracing":   {nil, "a=1,b=2", "", "a=1,b=2"},
		"with tracing":      {host.Traceparent(parent("a")), "a=1", "", "a=1"},
		"of another trace":  {host.Traceparent(parent("b")), "a=1", "", ""},
		"the handler's own": {nil, "a=1", "c=3", "c=3"},
		"with a line break": {nil, "a=1\r\nX: y", "", ""},
	} {
		x := newTester(t, Options{}, url)
		s := x.session()
		s.inv.Trace = c.span
		s.inv.Unit.Messages[0].Properties = map[string]string{broker.PropertyTraceparent: parent("a"), broker.PropertyTracestate: c.state}
		req, _ := NewRequest("", url, nil)
		if c.own != "" {
			req.Header.Set("Tracestate", c.own)
		}
		call, _ := s.Start(req)
		if resp, err := s.Wait(call); err != nil || string(resp.Body) != c.want {
			t.Errorf("%s: got %v, %v; want %q", name, resp, err, c.want)
		}
	}
}
