package outbound

import (
	"compress/gzip"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

type (
	writer  = http.ResponseWriter
	request = *http.Request
)

func serve(t *testing.T, handle http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return s
}

// tester makes attempts of one plugin, each at a new message.
type tester struct {
	t        *testing.T
	client   *Client
	rules    Rules
	messages int
}

func newTester(t *testing.T, o Options, grants ...string) *tester {
	x := &tester{t: t, client: NewClient(o), rules: Rules{Limits: DefaultLimits}}
	x.rules.Limits.Time = time.Minute
	t.Cleanup(x.client.Close)
	for _, text := range grants {
		g, err := ParseGrant(text)
		if err != nil {
			t.Fatal(err)
		}
		x.rules.Grants = append(x.rules.Grants, g)
	}
	return x
}

func (x *tester) session() *Session {
	x.messages++
	inv := &host.Invocation{Queue: "q", Unit: &model.Unit{Messages: []broker.Message{{StoredUID: strconv.Itoa(x.messages)}}}}
	s := NewSession(x.t.Context(), x.client, &x.rules, inv, func(text string) string { return text })
	x.t.Cleanup(func() { s.End() })
	return s
}

func (x *tester) start(s *Session, url string) (*Call, error) {
	req, err := NewRequest("", url, nil)
	if err != nil {
		x.t.Fatal(err)
	}
	return s.Start(req)
}

func (x *tester) get(s *Session, url string) (*model.HTTPResponse, error) {
	c, err := x.start(s, url)
	if err != nil {
		return nil, err
	}
	defer s.Close(c)
	return s.Wait(c)
}

func TestAPrivateCAAndConnectionReuse(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w writer, r request) { _, _ = io.WriteString(w, r.RemoteAddr) }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	untrusting := newTester(t, Options{}, server.URL)
	if _, err := untrusting.get(untrusting.session(), server.URL); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("without the CA: %v", err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(server.Certificate())
	x, peers := newTester(t, Options{Network: &Network{RootCAs: pool}}, server.URL), map[string]bool{}
	for range 20 {
		resp, err := x.get(x.session(), server.URL)
		if err != nil {
			t.Fatal(err)
		}
		peers[string(resp.Body)] = true
	}
	if len(peers) != 1 {
		t.Errorf("20 attempts used %d connections", len(peers))
	}
}

func TestHostileResponsesEndAtTheirLimits(t *testing.T) {
	server := serve(t, func(w writer, r request) {
		flush := func() { _ = http.NewResponseController(w).Flush() }
		switch r.URL.Path {
		case "/slow":
			<-r.Context().Done()
		case "/stalled":
			flush()
			<-r.Context().Done()
		case "/endless":
			for r.Context().Err() == nil {
				_, _ = w.Write(make([]byte, 4096))
			}
		case "/oversized":
			w.Header().Set("Content-Length", "1000000000")
			flush()
		case "/bomb":
			w.Header().Set("Content-Encoding", "gzip")
			zipped := gzip.NewWriter(w)
			_, _ = zipped.Write(make([]byte, 4<<20))
			_ = zipped.Close()
		case "/headers":
			w.Header().Set("Big", strings.Repeat("x", 1<<20))
		case "/cut":
			panic(http.ErrAbortHandler)
		case "/exact":
			_, _ = w.Write(make([]byte, 64<<10))
		}
	})
	for _, c := range []struct {
		path  string
		limit time.Duration
		want  error
		text  string
	}{
		{"/slow", 2 * time.Second, ErrNoResponse, "no response within 2s (limits.http_time)"},
		{"/stalled", 2 * time.Second, ErrNoResponse, "body did not end within 2s"},
		{"/endless", time.Minute, ErrTooLarge, "has more than 65536 bytes"},
		{"/oversized", time.Minute, ErrTooLarge, "has 1000000000 bytes"},
		{"/bomb", time.Minute, ErrTooLarge, "decompresses to more than 65536 bytes"},
		{"/headers", time.Minute, ErrNoResponse, "headers exceeded"},
		{"/cut", time.Minute, ErrNoResponse, "EOF"},
		{"/exact", time.Minute, nil, ""},
	} {
		t.Run(c.path, func(t *testing.T) {
			t.Parallel()
			x := newTester(t, Options{}, server.URL)
			x.rules.Limits.Response, x.rules.Limits.Time = 64<<10, c.limit
			_, err := x.get(x.session(), server.URL+c.path+"?token=private")
			if text := fmt.Sprint(err); !errors.Is(err, c.want) || !strings.Contains(text, c.text) || strings.Contains(text, "private") {
				t.Errorf("got %v, want %v with %q", err, c.want, c.text)
			}
			if c.path == "/stalled" && strings.Contains(fmt.Sprint(err), "no response") {
				t.Errorf("got %v, although the response had begun", err)
			}
		})
	}
}

func TestInjectionIsRejected(t *testing.T) {
	for _, c := range []struct{ method, url, name, value string }{
		{"GET / HTTP/1.1\r\nX: y", "https://a.test", "A", "b"},
		{"CONNECT", "https://a.test", "A", "b"},
		{"GET", "https://a.test/\r\nX: y", "A", "b"},
		{"GET", "https://a.test/?q=1 HTTP/1.1", "A", "b"},
		{"GET", "file:///etc/passwd", "A", "b"},
		{"GET", "https://a.test", "A\r\nX", "b"},
		{"GET", "https://a.test", "Host ", "b"},
		{"GET", "https://a.test", "", "b"},
		{"GET", "https://a.test", "A", "private\r\nX: y"},
		{"GET", "https://a.test", "A", "private\x00"},
	} {
		req, err := NewRequest(c.method, c.url, nil)
		if err == nil {
			err = AddHeader(req, c.name, c.value)
		}
		if !errors.Is(err, ErrInvalid) || strings.Contains(err.Error(), "private") {
			t.Errorf("%q: got %v", c, err)
		}
	}
}

func TestTheHostOwnsFramingAndFollowsNoRedirect(t *testing.T) {
	server := serve(t, func(w writer, r request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Location", "http://elsewhere.test/")
		w.WriteHeader(http.StatusFound)
		_, _ = fmt.Fprint(w, r.Host, r.TransferEncoding, r.Header["Upgrade"], r.Header["X-Twice"], string(body))
	})
	r := &recorder{}
	network := r.network()
	network.Dial = nil
	x := newTester(t, Options{Network: network}, server.URL)
	req, _ := NewRequest("POST", server.URL, []byte("body"))
	for _, h := range [][2]string{{"host", "other"}, {"Transfer-Encoding", "chunked"}, {"content-length", "1"}, {"Upgrade", "h2c"}, {"x-twice", "1"}, {"X-Twice", "2"}} {
		if err := AddHeader(req, h[0], h[1]); err != nil {
			t.Fatal(err)
		}
	}
	s := x.session()
	c, _ := s.Start(req)
	resp, err := s.Wait(c)
	if want := strings.TrimPrefix(server.URL, "http://") + "[] [] [1 2]body"; err != nil || resp.Status != http.StatusFound || string(resp.Body) != want {
		t.Fatalf("got %+v, %v; want %q", resp, err, want)
	}
	if _, err := x.get(s, resp.Header.Get("Location")); err == nil || err.Error() != "the plugin lacks the capability http:http://elsewhere.test" {
		t.Errorf("following the redirect: %v", err)
	}
}

func TestLimitsOfAnAttemptAndItsEnd(t *testing.T) {
	arrived, cancelled := make(chan bool, 3), make(chan bool, 3)
	server := serve(t, func(_ writer, r request) {
		arrived <- true
		<-r.Context().Done()
		cancelled <- true
	})
	x := newTester(t, Options{}, server.URL)
	x.rules.Limits.Calls, x.rules.Limits.Open, x.rules.Limits.Request = 3, 2, 100
	s := x.session()
	want := func(url, limit string) *Call {
		t.Helper()
		c, err := x.start(s, url)
		if limit == "" && err == nil {
			<-arrived
		} else if !errors.Is(err, ErrTooLarge) || limit == "" || !strings.Contains(err.Error(), limit) {
			t.Fatalf("got %v, want %q", err, limit)
		}
		return c
	}
	want(server.URL+"/"+strings.Repeat("x", 100), "http_request")
	first, second := want(server.URL, ""), want(server.URL, "")
	want(server.URL, "http_open")
	s.Close(first)
	want(server.URL, "")
	s.Close(second)
	want(server.URL, "http_calls")
	if spans := s.End(); len(spans) != 3 || spans[2].ErrorType != "canceled" || s.Call(3) != nil {
		t.Errorf("spans %+v", spans)
	}
	for range 3 {
		<-cancelled
	}
}

func TestEachCallHasItsOwnTraceparent(t *testing.T) {
	const trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-"
	const parent = trace + "00f067aa0ba902b7-01"
	server := serve(t, func(w writer, r request) { _, _ = io.WriteString(w, r.Header.Get("Traceparent")) })
	x := newTester(t, Options{}, server.URL)
	s := x.session()
	s.inv.Unit.Messages[0].Properties = map[string]string{"traceparent": parent}
	untraced, _ := x.get(s, server.URL)
	s.inv.Trace = host.Traceparent(parent)
	traced, _ := x.get(s, server.URL)
	span := s.End()[1]
	if string(untraced.Body) != parent || string(traced.Body) != fmt.Sprintf("%s%x-01", trace, span.SpanID) || string(traced.Body) == parent || span.Status != 200 {
		t.Errorf("the server saw %s and %s; span %+v", untraced.Body, traced.Body, span)
	}
}
