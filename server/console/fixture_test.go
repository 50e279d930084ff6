package console

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

// prefix is where the tests mount the console, so that every link is checked for it.
const prefix = "/ops/parley"

// site is a console on a namespace of a real Redis.
type site struct {
	t       testing.TB
	ctx     context.Context
	admin   *admin.Admin
	broker  *redisbroker.Broker
	handler *Handler
	server  *httptest.Server
	tokens  int
}

// newSite uses the embedded server if redisURL is empty.
func newSite(t testing.TB, redisURL string) *site {
	open := client.Open
	if redisURL == "" {
		open = client.OpenEmbedded
	}
	c, err := open(t.Context(), client.Options{URL: redisURL, Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	s := &site{t: t, ctx: t.Context(), admin: admin.New(c), broker: inclient.Store(c)}
	s.handler, err = New(Options{Admin: s.admin, Prefix: prefix, TraceURL: "https://traces.example/trace/{trace_id}", AllowedHosts: []string{"ops.example"}})
	s.ok(err)
	t.Cleanup(s.handler.Close)
	s.server = httptest.NewServer(s.handler)
	t.Cleanup(s.server.Close)
	return s
}

// withQueues returns a site with some plain queues.
func withQueues(t *testing.T, names ...string) *site {
	s := newSite(t, redistest.Shared(t).URL())
	for _, name := range names {
		s.ok(s.admin.CreateQueue(s.ctx, name))
	}
	return s
}

func (s *site) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// deadLetter stores m as a dead letter, and returns its sequence number.
func (s *site) deadLetter(queue string, m api.Outgoing, reason, description string) int64 {
	s.t.Helper()
	r, err := s.admin.Client().Send(s.ctx, queue, m)
	s.ok(err)
	_, err = s.admin.DeadLetterMessage(s.ctx, api.DeadLetterMessageRequest{Path: queue, SequenceNumber: r.SequenceNumber, Reason: reason, Description: description})
	s.ok(err)
	s.handler.invalidate()
	return r.SequenceNumber
}

func (s *site) wantCounts(queue string, ready, dead int64) {
	s.t.Helper()
	q, err := s.admin.Queue(s.ctx, queue)
	s.ok(err)
	if q.Counts.Ready != ready || q.Counts.DeadLetter != dead {
		s.t.Errorf("%s has %d ready and %d dead, want %d and %d", queue, q.Counts.Ready, q.Counts.DeadLetter, ready, dead)
	}
}

func (s *site) token(role api.Role, scopes ...string) api.CreatedToken {
	s.t.Helper()
	s.tokens++
	token, err := s.admin.CreateToken(s.ctx, api.CreateTokenRequest{Name: fmt.Sprint("user", s.tokens), Role: role, Scopes: scopes})
	s.ok(err)
	return token
}

// browser is an HTTP client with cookies.
type browser struct {
	*site
	http *http.Client
	csrf string
}

func (s *site) anonymous() *browser {
	jar, err := cookiejar.New(nil)
	s.ok(err)
	return &browser{site: s, http: &http.Client{Jar: jar}}
}

func (s *site) login(role api.Role, scopes ...string) *browser {
	s.t.Helper()
	b := s.anonymous()
	b.csrf = b.post("login", url.Values{"token": {s.token(role, scopes...).Secret}}).want(http.StatusOK).form("logout").Get("csrf")
	return b
}

// response is the page at the end of all redirects.
type response struct {
	*http.Response
	t    testing.TB
	body string
}

func (b *browser) do(method, target string, form url.Values, headers ...string) response {
	b.t.Helper()
	if !strings.HasPrefix(target, "/") {
		target = prefix + "/" + target
	}
	req, err := http.NewRequestWithContext(b.ctx, method, b.server.URL+target, strings.NewReader(form.Encode()))
	b.ok(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := b.http.Do(req)
	b.ok(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	b.ok(err)
	return response{resp, b.t, string(body)}
}

func (b *browser) post(target string, form url.Values) response {
	b.t.Helper()
	if !form.Has("csrf") {
		form.Set("csrf", b.csrf)
	}
	return b.do(http.MethodPost, target, form)
}

// get fetches a page until it shows no search or job in progress.
func (b *browser) get(target string) (r response) {
	b.t.Helper()
	redistest.Eventually(b.t, target+" to settle", func() bool {
		r = b.do(http.MethodGet, target, nil)
		return !strings.Contains(r.body, " data-busy")
	})
	return r
}

// finish posts a confirmation and waits for its job.
func (b *browser) finish(target string, form url.Values) response {
	b.t.Helper()
	return b.get(b.post(target, form).want(http.StatusOK).Request.URL.RequestURI())
}

var (
	tagPattern    = regexp.MustCompile(`<[^>]*>`)
	formPattern   = regexp.MustCompile(`(?s)<form[^>]* method="post" action="` + prefix + `/([^"]*)".*?</form>`)
	hiddenPattern = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)
	linkPattern   = regexp.MustCompile(`(?:href|src)="(/[^"]*)"`)
)

// text is what a reader sees.
func (r response) text() string {
	return strings.Join(strings.Fields(html.UnescapeString(tagPattern.ReplaceAllString(r.body, ""))), " ")
}

func (r response) want(status int, texts ...string) response {
	r.t.Helper()
	text := r.text()
	if r.StatusCode != status {
		r.t.Fatalf("%s %s: status %d, want %d: %s", r.Request.Method, r.Request.URL, r.StatusCode, status, text)
	}
	for _, wanted := range texts {
		if !strings.Contains(text, wanted) {
			r.t.Errorf("%s lacks %q: %s", r.Request.URL, wanted, text)
		}
	}
	return r
}

// form returns the hidden fields of the first form that posts to action.
func (r response) form(action string) url.Values {
	r.t.Helper()
	for _, form := range formPattern.FindAllStringSubmatch(r.body, -1) {
		if path, _, _ := strings.Cut(form[1], "?"); form[1] == action || path == action && action == "message/edit" {
			values := url.Values{}
			for _, input := range hiddenPattern.FindAllStringSubmatch(form[0], -1) {
				values.Add(input[1], html.UnescapeString(input[2]))
			}
			return values
		}
	}
	r.t.Fatalf("%s has no form for %s: %s", r.Request.URL, action, r.text())
	return nil
}

// crawl visits what can be reached from the start pages. It follows each combination of page and parameter names a few times.
func (b *browser) crawl(visit func(response), start ...string) {
	b.t.Helper()
	const perShape = 6
	seen, shapes := map[string]bool{}, map[string]int{}
	for todo := start; len(todo) > 0; todo = todo[1:] {
		r := b.get(todo[0])
		visit(r)
		for _, link := range linkPattern.FindAllStringSubmatch(r.body, -1) {
			u, err := url.Parse(html.UnescapeString(link[1]))
			b.ok(err)
			shape := u.Path + regexp.MustCompile(`=[^&]*`).ReplaceAllString(u.RawQuery, "")
			if seen[u.String()] || len(u.Query()) > 3 || shapes[shape] == perShape {
				continue
			}
			seen[u.String()], todo = true, append(todo, u.String())
			shapes[shape]++
		}
	}
}
