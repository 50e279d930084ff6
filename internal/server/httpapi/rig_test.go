package httpapi_test

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/client"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

// entities has two tenants, shop* and bank*, and routes that lead from one to the other.
const entities = `
queues:
  - {name: shop, max_delivery_count: 2, retry: {initial: 0s}}
  - {name: shop/eu$1}
  - {name: shop-web}
  - {name: shop-stock}
  - {name: shop-small, max_size: 1KiB, max_message_size: 1KiB}
  - {name: shop-inside, forward_to: shop}
  - {name: shop-outside, forward_to: shop-relay}
  - {name: shop-relay, forward_to: bank}
  - {name: shop-dead, forward_dead_letters_to: bank}
  - {name: bank}
  - {name: bank-ledger}
topics:
  - name: shop-news
    subscriptions: [{name: all}, {name: big, rules: [{name: big, sql: "size > 5"}]}]
  - name: shop-leak
    subscriptions: [{name: out, forward_to: bank}]
  - name: bank-news
    subscriptions: [{name: all}]
services:
  - {name: //shop/Web, queue: shop-web}
  - {name: //shop/Stock, queue: shop-stock, contracts: [DEFAULT]}
  - {name: //bank/Ledger, queue: bank-ledger, contracts: [DEFAULT]}
schedules:
  - {name: nightly, cron: "0 2 * * *", queue: shop}
  - {name: interest, cron: "0 3 * * *", queue: bank}
`

// rig is the API on a listener, over a namespace with the entities above.
type rig struct {
	t        *testing.T
	admin    *admin.Admin
	client   *client.Client
	listener *httpapi.Listener
	token    string // of the requests; at first an unscoped manage token
}

func newRig(t *testing.T, opt httpapi.Options) *rig {
	t.Helper()
	x := openRig(t, redistest.Shared(t).URL(), redistest.Namespace(t), opt)
	x.token = x.newToken("root", api.RoleManage)
	if x.want(200, "POST /v1/apply", entities); t.Failed() {
		t.FailNow()
	}
	return x
}

func openRig(t *testing.T, url, namespace string, opt httpapi.Options) *rig {
	t.Helper()
	c, err := client.Open(t.Context(), client.Options{URL: url, Namespace: namespace})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	opt.Admin = admin.New(c)
	h, err := httpapi.New(opt)
	must(t, err)
	l, err := httpapi.Listen("127.0.0.1:0", "", "")
	must(t, err)
	l.Serve(h)
	t.Cleanup(func() { _ = l.Shutdown(t.Context()) }) // that context has ended, so it does not wait
	return &rig{t: t, admin: opt.Admin, client: c, listener: l}
}

// otherHost is a second API on the same namespace.
func (x *rig) otherHost(opt httpapi.Options) *rig {
	other := openRig(x.t, x.client.Options().URL, x.client.Namespace(), opt)
	other.token = x.token
	return other
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (x *rig) newToken(name string, role api.Role, scopes ...string) string {
	x.t.Helper()
	created, err := x.admin.CreateToken(x.t.Context(), api.CreateTokenRequest{Name: name, Role: role, Scopes: scopes})
	must(x.t, err)
	return created.Secret
}

// as returns a rig whose requests carry token.
func (x *rig) as(token string) *rig {
	other := *x
	other.token = token
	return &other
}

type response struct {
	*http.Response
	text string
}

// get returns the JSON value at a path of field names and indexes, as JSON without the quotes of a string.
func (r *response) get(path ...any) string {
	var v any
	_ = json.Unmarshal([]byte(r.text), &v)
	for _, step := range path {
		switch container := v.(type) {
		case map[string]any:
			v = container[step.(string)]
		case []any:
			if v = nil; step.(int) < len(container) {
				v = container[step.(int)]
			}
		default:
			return "null"
		}
	}
	if text, ok := v.(string); ok {
		return text
	}
	text, _ := json.Marshal(v)
	return string(text)
}

// column joins one field of all items.
func (r *response) column(field string) string {
	var values []string
	for i := 0; r.get("items", i) != "null"; i++ {
		values = append(values, r.get("items", i, field))
	}
	return strings.Join(values, " ")
}

// open sends "METHOD /path" with headers of the form "Name: value", and returns once the response's header has come.
func (x *rig) open(ctx context.Context, line, body string, headers ...string) (*http.Response, error) {
	method, path, _ := strings.Cut(line, " ")
	req, err := http.NewRequestWithContext(ctx, method, x.listener.URL()+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if x.token != "" {
		req.Header.Set("Authorization", "Bearer "+x.token)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Add(name, value)
	}
	return http.DefaultClient.Do(req)
}

// do is open with the whole response. It may be called from any goroutine.
func (x *rig) do(line, body string, headers ...string) *response {
	x.t.Helper()
	resp, err := x.open(x.t.Context(), line, body, headers...)
	if err != nil {
		x.t.Errorf("%s: %v", line, err)
		return &response{Response: &http.Response{}}
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return &response{Response: resp}
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		x.t.Errorf("%s: %v", line, err)
	}
	return &response{resp, string(text)}
}

func (x *rig) want(status int, line, body string, headers ...string) *response {
	x.t.Helper()
	r := x.do(line, body, headers...)
	if r.StatusCode != status {
		x.t.Errorf("%s: got %d %s, want %d", line, r.StatusCode, r.text, status)
	}
	return r
}

// rejects checks for a problem with that status and code, whose detail contains words.
func (x *rig) rejects(status int, code, words, line, body string, headers ...string) *response {
	x.t.Helper()
	r := x.want(status, line, body, headers...)
	if r.Header.Get("Content-Type") != "application/problem+json" || r.get("code") != code || !strings.Contains(r.get("detail"), words) {
		x.t.Errorf("%s: got %s %s, want a problem %s about %q", line, r.Header.Get("Content-Type"), r.text, code, words)
	}
	return r
}

func (x *rig) equal(what, got, want string) {
	x.t.Helper()
	if got != want {
		x.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// bodies returns the bodies in a queue.
func (x *rig) bodies(queue string) string {
	x.t.Helper()
	return x.want(200, "GET /v1/queues/"+queue+"/messages", "").column("body")
}

// deadLetter sends a message and dead-letters it, and returns its sequence number.
func (x *rig) deadLetter(queue, body, reason string) string {
	x.t.Helper()
	n := x.want(201, "POST /v1/queues/"+queue+"/messages", body).get("sequence_number")
	x.want(200, "POST /v1/queues/"+queue+"/messages/"+n+"/dead-letter", `{"reason":"`+reason+`"}`)
	return n
}

// eventStream reads server-sent events.
type eventStream struct{ lines *bufio.Scanner }

func (x *rig) stream(query string, headers ...string) eventStream {
	x.t.Helper()
	resp, err := x.open(x.t.Context(), "GET /v1/events/stream"+query, "", headers...)
	must(x.t, err)
	x.t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != 200 {
		x.t.Fatalf("the stream has the status %d", resp.StatusCode)
	}
	return eventStream{bufio.NewScanner(resp.Body)}
}

// next returns the id and the data of the next event; data is nil at the end of the stream.
func (s eventStream) next() (id string, data *response) {
	for s.lines.Scan() {
		switch field, value, _ := strings.Cut(s.lines.Text(), ": "); field {
		case "id":
			id = value
		case "data":
			return id, &response{text: value}
		}
	}
	return "", nil
}

// awaitPoll waits until a receive has found an empty queue that was never received from.
func (x *rig) awaitPoll(queue string) {
	x.t.Helper()
	rdb := redistest.Shared(x.t).Client(x.t)
	key := "{" + x.client.Namespace() + "/" + queue + "}:meta"
	redistest.Eventually(x.t, "a receive waits", func() bool { return rdb.HGet(x.t.Context(), key, "asleep").Val() == "1" })
}
