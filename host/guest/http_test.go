package guest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// remote is a server for guests to call.
type remote struct {
	*httptest.Server
	calls, hanging atomic.Int64
	gather         sync.WaitGroup // /gather answers when this many calls are in flight
}

func newRemote(t *testing.T) *remote {
	r := &remote{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.calls.Add(1)
		switch path := req.URL.Path[1:]; path {
		case "hang":
			r.hanging.Add(1)
			<-req.Context().Done()
			r.hanging.Add(-1)
		case "gather":
			r.gather.Done()
			r.gather.Wait()
		case "slow":
			select {
			case <-time.After(20 * time.Millisecond):
			case <-req.Context().Done():
			}
		case "encoding":
			_, _ = io.WriteString(w, req.Header.Get("Accept-Encoding"))
		case "redirect":
			http.Redirect(w, req, req.URL.RawQuery, http.StatusFound)
		default:
			status, _ := strconv.Atoi(path)
			body, _ := io.ReadAll(req.Body)
			w.Header()["X-Twice"] = []string{"1", "2"}
			w.WriteHeader(status)
			_, _ = fmt.Fprint(w, strings.TrimSpace(strings.Join([]string{req.Method, string(body), req.Header.Get("Idempotency-Key"), req.Header.Get("Authorization")}, " ")))
		}
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *remote) options(t *testing.T, network *outbound.Network) Options {
	client := outbound.NewClient(outbound.Options{Network: network, NoBreaker: true})
	t.Cleanup(client.Close)
	return Options{
		HTTP: client, Capabilities: []Capability{ToHTTP + Capability(r.URL), SecretOf + "TOKEN"},
		Secrets: NewSecrets(map[string]string{"TOKEN": "sk_live_1234567890"}),
	}
}

func calling(verb, url string) *host.Invocation {
	m := plain(url)
	m.Type, m.StoredUID = verb, "uid"
	inv := invocation(m)
	inv.Namespace = "shop"
	return inv
}

func TestACallCarriesKeyHeadersAndBodies(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	p := load(t, goGuest(t, "testdata/caller"), r.options(t, nil))
	res := p.Run(t.Context(), calling("post", r.URL+"/201"))
	want := "201 [1 2]POST payload " + model.IdempotencyKey("shop", "uid", "post") + " ***"
	if res.Settlement.Verdict != model.VerdictCommit || len(res.Logs) != 1 || res.Logs[0].Text != want {
		t.Errorf("got %+v, want the line %q", res, want)
	}
	if len(res.Calls) != 1 || res.Calls[0].Method != "POST" || res.Calls[0].Status != 201 || !p.CallsOut() || p.opts.Confined {
		t.Errorf("calls %+v, confined %v", res.Calls, p.opts.Confined)
	}
	if res = p.Run(t.Context(), calling("post", r.URL+"/401")); !strings.HasSuffix(res.Settlement.FailText, " ***") {
		t.Errorf("the error keeps the secret: %s", res.Settlement.FailText)
	}
	r.gather.Add(10)
	if res = p.Run(t.Context(), calling("parallel", r.URL+"/gather")); res.Settlement.Verdict != model.VerdictCommit || len(res.Calls) != 10 {
		t.Errorf("ten goroutines: %+v", res.Settlement)
	}
	if res = p.Run(t.Context(), calling("goroutines", "")); res.Settlement.FailText != "1" {
		t.Errorf("a handler alone counts %s goroutines, so the SDK polls instead of blocking", res.Settlement.FailText)
	}
}

func TestWhichAttemptsArePostponed(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	r := newRemote(t)
	wasm := goGuest(t, "testdata/caller")
	const postponed, short = model.ReasonRemoteUnavailable, 2 * time.Second
	for _, c := range []struct {
		verb, url    string
		limit        time.Duration
		reason, text string
		keeps        bool
	}{
		{"get", r.URL + "/503", 0, postponed, r.URL + ": HTTP 503 Service Unavailable; HTTP 503: GET", true},
		{"get", r.URL + "/500", 0, model.ReasonHandlerError, "HTTP 500", false},
		{"timeout", r.URL + "/hang", 0, postponed, "the handler cancelled the call", true},
		{"postpone", "", 0, postponed, "not yet", true},
		{"ignore", r.URL + "/503", 0, "", "", true},
		{"dead", r.URL + "/503", 0, "", "", true},
		{"panic", r.URL + "/503", 0, model.ReasonTrap, "boom", false},
		{"inject", r.URL + "/200", 0, model.ReasonHandlerError, "the header A has a line break", false},
		{"get", "https://api.test/x?key=1", 0, model.ReasonCapabilityDenied, "lacks the capability http:https://api.test", false},
		{"get", r.URL + "/hang", short, postponed, "when the attempt reached its time limit", false},
		{"sleep", r.URL + "/503", short, postponed, "HTTP 503", false},
		{"sleep", r.URL + "/200", short, model.ReasonDeadlineExceeded, "", false},
		{"spin", r.URL + "/503", 2 * short, model.ReasonDeadlineExceeded, "", false},
		{"repeat", r.URL + "/slow", short, model.ReasonDeadlineExceeded, "", false},
	} {
		t.Run(c.verb+strings.TrimPrefix(c.url, r.URL), func(t *testing.T) {
			// A short limit also bounds the start, which must not compete with a case that compiles or spins.
			if c.limit == 0 {
				t.Parallel()
			}
			o := r.options(t, nil)
			o.Limits.Time, o.Limits.HTTP.Calls = c.limit, 1000
			res := load(t, wasm, o).Run(t.Context(), calling(c.verb, c.url))
			s := res.Settlement
			if s.FailReason != c.reason || !strings.Contains(s.FailText, c.text) || (s.Verdict == model.VerdictPostpone) != (c.reason == postponed) || res.InstanceLost == c.keeps {
				t.Errorf("got verdict %d, %s: %s, instance lost %v", s.Verdict, s.FailReason, s.FailText, res.InstanceLost)
			}
			if c.verb == "postpone" && s.Pause != 90*time.Second {
				t.Errorf("pause %v", s.Pause)
			}
			if s.IsSnooze != (c.verb == "postpone") {
				t.Errorf("IsSnooze is %v", s.IsSnooze)
			}
		})
	}
}

func TestTheBrokersAddressIsDeniedAndCounts(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	asBroker := &outbound.Network{Broker: func() []netip.AddrPort { return []netip.AddrPort{netip.MustParseAddrPort(r.Listener.Addr().String())} }}
	s := load(t, goGuest(t, "testdata/caller"), r.options(t, asBroker)).Run(t.Context(), calling("get", r.URL+"/200")).Settlement
	if s.Verdict != model.VerdictRollback || s.FailReason != model.ReasonCapabilityDenied || strings.Count(s.FailText, "is the broker") != 1 || r.calls.Load() != 0 {
		t.Errorf("got %+v after %d calls", s, r.calls.Load())
	}
}

func TestACallEndsWithItsAttempt(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	p := load(t, goGuest(t, "testdata/caller"), r.options(t, nil))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan host.Result)
	go func() { ended <- p.Run(ctx, calling("get", r.URL+"/hang")) }()
	redistest.Eventually(t, "the call to arrive", func() bool { return r.hanging.Load() == 1 })
	cancel()
	if res := <-ended; res.Settlement.Verdict != model.VerdictRelease {
		t.Errorf("got %+v", res.Settlement)
	}
	redistest.Eventually(t, "the call to be cancelled", func() bool { return r.hanging.Load() == 0 })
}

func TestAnInterceptorAnswersOrStopsACall(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	p := load(t, goGuest(t, "testdata/caller"), r.options(t, nil))
	inv := calling("ignore", r.URL+"/200")
	inv.HTTP = func(*model.HTTPRequest, model.HTTPTransport) (model.HTTPTransport, error) {
		return nil, io.ErrNoProgress
	}
	if s := p.Run(t.Context(), inv).Settlement; s.Verdict != model.VerdictRollback || s.FailText != io.ErrNoProgress.Error() {
		t.Errorf("stopped: %+v", s)
	}
	inv = calling("get", r.URL+"/200")
	inv.HTTP = func(*model.HTTPRequest, model.HTTPTransport) (model.HTTPTransport, error) {
		return func(context.Context) (*model.HTTPResponse, error) { return &model.HTTPResponse{Status: 429}, nil }, nil
	}
	if s := p.Run(t.Context(), inv).Settlement; s.Verdict != model.VerdictPostpone || r.calls.Load() != 0 {
		t.Errorf("answered: %+v after %d real calls", s, r.calls.Load())
	}
}

func TestNetHTTPInAPlugin(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	r := newRemote(t)
	p := load(t, goGuest(t, "testdata/nethttp"), r.options(t, nil))
	for _, c := range []struct {
		verb, path, reason, text string
		calls                    int
	}{
		{"get", "/redirect?/200", "", "200 OK GET", 2},
		{"goroutine", "/202", "", "202 Accepted GET", 1},
		{"get", "/redirect?https://elsewhere.test/", model.ReasonCapabilityDenied, "http:https://elsewhere.test", 1},
		{"timeout", "/hang", model.ReasonRemoteUnavailable, "Client.Timeout", 1},
		{"own transport", "/encoding", "", "200 OK gzip", 1},
		{"own transport", "/redirect?https://elsewhere.test/", model.ReasonCapabilityDenied, "http:https://elsewhere.test", 1},
		{"own server", "", "", "200 OK inside", 0},
		{"usual", "/200", "", "200 OK GET", 1},
		{"usual", "/redirect?https://elsewhere.test/", model.ReasonCapabilityDenied, "http:https://elsewhere.test", 1},
		{"no compression", "/encoding", "", "200 OK identity", 1},
		{"header timeout", "/hang", model.ReasonRemoteUnavailable, "ResponseHeaderTimeout", 1},
		{"short headers", "/200", model.ReasonHandlerError, "MaxResponseHeaderBytes", 1},
		{"proxy", "/200", model.ReasonHandlerError, "host.outbound.proxy", 0},
		{"unix socket", "/200", model.ReasonHandlerError, "connects to unix /tmp/api.sock", 0},
		{"refusing dialer", "/200", model.ReasonHandlerError, "not on the list", 0},
		{"checking dialer", "/200", model.ReasonHandlerError, "checks or uses its connection (private address", 0},
		{"greeting dialer", "/200", model.ReasonHandlerError, "checks or uses its connection (write", 0},
		{"tuning dialer", "/200", "", "200 OK GET", 1},
		{"client certificate", "/redirect?https://elsewhere.test/", model.ReasonHandlerError, "tls.Config.Certificates", 1},
		{"leave", "/200", "", "", 0},
		{"resume", "/200", model.ReasonHandlerError, "not started by the running handler", 0},
	} {
		res := p.Run(t.Context(), calling(c.verb, r.URL+c.path))
		said := res.Settlement.FailText + fmt.Sprint(res.Logs)
		if res.Settlement.FailReason != c.reason || !strings.Contains(said, c.text) || len(res.Calls) != c.calls {
			t.Errorf("%s %s: got %s, %s, %d calls", c.verb, c.path, res.Settlement.FailReason, said, len(res.Calls))
		}
	}
}

func TestHTTPGrantsDoNotMatchByPrefix(t *testing.T) {
	granted := ToHTTP + "https://*.example.com"
	for asked, want := range map[Capability]bool{
		"http:https://*.example.com": true, "http:https://*.eu.example.com": true, "http:https://api.example.com:443": true,
		"http:https://example.com": false, "http:https://*.com": false, "http:https://a.example.com.evil.test": false, "queue:https://a.example.com": false,
	} {
		if granted.Grants(asked) != want {
			t.Errorf("%s: want %v", asked, want)
		}
	}
	if Capability("http:*").Grants("http:https://a.test") || Capability("http:*").known() {
		t.Error("http:* is a grant")
	}
}
