package cli

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// mockAPI records the requests that it gets, and answers each with the status that decide returns.
type mockAPI struct {
	*httptest.Server
	ca string // file with its certificate

	mu       sync.Mutex
	decide   func(r *apiRequest) int
	requests []apiRequest
}

type apiRequest struct {
	path, body string
	header     http.Header
	status     int
}

func newMockAPI(t *testing.T, decide func(r *apiRequest) int) *mockAPI {
	api := &mockAPI{decide: decide}
	api.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got := apiRequest{path: r.URL.Path, body: string(body), header: r.Header}
		api.mu.Lock()
		got.status = api.decide(&got)
		api.requests = append(api.requests, got)
		api.mu.Unlock()
		w.WriteHeader(got.status)
		_, _ = fmt.Fprintf(w, "answer to %s %s", body, r.Header.Get("Authorization"))
	}))
	t.Cleanup(api.Close)
	api.ca = writeFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})))
	return api
}

func (api *mockAPI) answer(status int) {
	api.mu.Lock()
	defer api.mu.Unlock()
	api.decide = func(*apiRequest) int { return status }
}

func (api *mockAPI) seen() []apiRequest {
	api.mu.Lock()
	defer api.mu.Unlock()
	return slices.Clone(api.requests)
}

func (s cli) awaitEvent(kind string) {
	s.t.Helper()
	redistest.Eventually(s.t, "the event "+kind, func() bool { return strings.Contains(s.must("events").out, `"`+kind+`"`) })
}

// PARLEY_OUTAGE=60s makes the outage last that long.
func TestAnOutageIsNotPoison(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const conversations, each, workers = 30, 10, 8
	least, _ := time.ParseDuration(cmp.Or(os.Getenv("PARLEY_OUTAGE"), "2s"))
	api, s := newMockAPI(t, func(*apiRequest) int { return 503 }), newCLI(t)
	host := s.start("serve", "-f", writeFile(t, "f.yaml", fmt.Sprintf(`
host: {outbound: {ca: %s}}
queues: [{name: shop}, {name: notify}]
services: [{name: Shop, queue: shop}, {name: Notify, queue: notify, contracts: [DEFAULT]}]
plugins: [{name: notify, queue: notify, max_queue_readers: %d, push: {url: %q}}]
`, api.ca, workers, api.URL)))
	host.ready()
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	began := time.Now()
	for range conversations {
		e, err := b.Begin(t.Context(), broker.Dialog{From: "Shop", To: "Notify"})
		for n := 0; err == nil && n < each; n++ {
			_, err = b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte(strconv.Itoa(n))})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s.awaitEvent("circuit_opened")
	before := len(api.seen())
	<-time.After(least) // the length of the outage
	probes, lasted := len(api.seen())-before, time.Since(began)
	if most := workers + 3 + int(lasted/(10*time.Second)); probes > most {
		t.Errorf("%d calls in an outage of %v, want at most %d", probes, lasted, most)
	}
	api.answer(200)
	var q broker.QueueInfo
	for range 1 + int(least/(30*time.Second)) { // the backoff has grown with the outage
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
			if q, err = b.Queue(t.Context(), "notify"); err != nil || q.Counts.Total == 0 {
				break
			}
		}
	}
	if err != nil || q.Status != broker.QueueActive || q.Counts.Total != 0 {
		t.Fatalf("the queue is %s with %+v, %v", q.Status, q.Counts, err)
	}
	next := map[string]int{}
	for _, r := range api.seen() {
		conversation := r.header.Get("Parley-Conversation")
		if r.body != strconv.Itoa(next[conversation]) {
			t.Fatalf("message %s of %s came before message %d succeeded", r.body, conversation, next[conversation])
		}
		if r.status == 200 {
			next[conversation]++
		}
	}
	if len(next) != conversations {
		t.Errorf("%d conversations arrived", len(next))
	}
	s.awaitEvent("circuit_closed")
	s.must("audit")
	t.Logf("%d calls before the breaker opened, %d probes in %v, drained after %v", before, probes, least, time.Since(began).Round(time.Second))
}

func TestAPushDeadLetterKeepsTheResponseAndNoSecret(t *testing.T) {
	t.Parallel()
	const token = "sk_live_1234567890"
	api, s := newMockAPI(t, func(r *apiRequest) int { status, _ := strconv.Atoi(r.body); return status }), newCLI(t)
	host := s.start("serve", "-f", writeFile(t, "f.yaml", fmt.Sprintf(`
host: {outbound: {ca: %s}}
queues: [{name: notify, max_delivery_count: 2, retry: {initial: 0s}}]
plugins:
  - name: notify
    queue: notify
    max_postponement: 1s
    secrets: {TOKEN: "file:%s"}
    push: {url: "%s/${TOKEN}", headers: {Authorization: "Bearer ${TOKEN}"}}
`, api.ca, writeFile(t, "token", token), api.URL)))
	host.ready()
	s.must("send", "notify", "--body", "400")
	s.must("send", "notify", "--body", "503")
	redistest.Eventually(t, "two dead letters", func() bool { return strings.Count(s.must("deadletter", "list", "notify").out, "\n") == 2 })
	dead := s.must("deadletter", "list", "notify").out
	for _, want := range []string{"MaxDeliveryCountExceeded", "HTTP 400 Bad Request: answer to 400 Bearer ***", `"RemoteUnavailable"`, "HTTP 503"} {
		if !strings.Contains(dead, want) {
			t.Errorf("the dead letters lack %q:\n%s", want, dead)
		}
	}
	first := api.seen()[0]
	api.answer(200)
	s.must("deadletter", "resubmit", "notify", "--all", "--yes")
	redistest.Eventually(t, "the resubmitted message", func() bool {
		return slices.ContainsFunc(api.seen(), func(r apiRequest) bool {
			return r.status == 200 && r.header.Get("Idempotency-Key") == first.header.Get("Idempotency-Key")
		})
	})
	if said := dead + s.must("events").out + host.end().err; strings.Contains(said, token) || first.path != "/"+token {
		t.Errorf("called %s; the output is:\n%s", first.path, said)
	}
}

// chargeFile returns a config file in which the plugin testdata/charge calls api.
func chargeFile(t *testing.T, api *mockAPI) string {
	module := filepath.Join(t.TempDir(), "charge.wasm")
	buildModule(t, filepath.Join("testdata", "charge"), module)
	return writeFile(t, "f.yaml", fmt.Sprintf(`
host: {lease: 1s, outbound: {ca: %s}}
queues: [{name: in, retry: {initial: 0s}}, {name: out}]
plugins: [{name: charge, source: %s, queue: in, config: {api: %q}, capabilities: ["http:%[3]s"]}]
`, api.ca, module, api.URL))
}

func TestAKillBetweenResponseAndCommitRepeatsTheKeyButNoEffect(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, killed := newCLI(t), make(chan struct{})
	api := newMockAPI(t, nil)
	file := chargeFile(t, api)
	victim, out, errs := command(t, "serve", "-f", file, "--redis", s.redis, "--namespace", s.ns)
	if err := victim.Start(); err != nil {
		t.Fatal(err)
	}
	kill := sync.OnceFunc(func() {
		_ = victim.Process.Kill()
		_ = victim.Wait()
		close(killed)
	})
	defer kill()
	awaitReady(t, out, errs)
	api.mu.Lock()
	api.decide = func(r *apiRequest) int {
		if r.path == "/received" {
			kill()
		}
		return 200
	}
	api.mu.Unlock()
	s.must("send", "in", "--body", "order")
	<-killed
	s.wantCount("out", "total", 0)
	s.start("serve", "-f", file).ready()
	s.awaitMessages("out", 1)
	var keys []string
	for _, r := range api.seen() {
		if r.path == "/charges" {
			keys = append(keys, r.header.Get("Idempotency-Key"))
		}
	}
	if len(keys) < 2 || len(slices.Compact(keys)) != 1 || keys[0] == "" {
		t.Errorf("the API saw the keys %q", keys)
	}
	s.wantCount("in", "total", 0)
	s.wantCount("out", "total", 1)
}

func TestAReplayStopsAtTheFirstCallUnlessItIsLive(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	api, s := newMockAPI(t, func(*apiRequest) int { return 500 }), newCLI(t)
	file := chargeFile(t, api)
	host := s.start("serve", "-f", file)
	host.ready()
	s.must("send", "in", "--body", "order")
	s.awaitMessages("in/$DeadLetterQueue", 1)
	host.end()
	api.answer(200)
	calls, replay := len(api.seen()), []string{"plugin", "replay", "charge", "--deadletter", "in", "1", "--config", file}
	want := fmt.Sprintf(`"stopped_call":{"method":"POST","url":"%s/charges","body":"order"}`, api.URL)
	if got := s.must(replay...).out; !strings.Contains(got, want) || len(api.seen()) != calls {
		t.Errorf("after %d more calls: %s", len(api.seen())-calls, got)
	}
	if got := s.must(replay...).out; strings.Contains(got, "--live") {
		t.Errorf("the handler's error, which Go and HTTP callers get too, names a flag: %s", got)
	}
	if got := s.must(append(replay, "--live")...).out; !strings.Contains(got, `"outcome":"committed"`) {
		t.Errorf("--live: %s", got)
	}
	s.wantCount("out", "total", 0)
	s.must(append(replay, "--commit")...)
	s.wantCount("out", "total", 1)
	if seen := api.seen(); len(seen) != calls+4 || seen[calls].header.Get("Idempotency-Key") != seen[0].header.Get("Idempotency-Key") {
		t.Errorf("the replays made %+v; the host had made %+v", seen[calls:], seen[0])
	}
}

func TestPluginTestFailsOnCallsThatDiffer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	module := filepath.Join(dir, "charge.wasm")
	buildModule(t, filepath.Join("testdata", "charge"), module)
	cases := writeFile(t, "cases.yaml", `
config: {api: "https://pay.test"}
cases:
  - name: unlisted
    steps:
      - messages: [{body: a}]
        http: [{method: POST, url: "https://pay.test/charges"}]
        want: {outcome: rolled_back}
  - name: different
    steps:
      - messages: [{body: '{"amount": 5}'}]
        http:
          - {method: POST, url: "https://pay.test/charges", body: '{"amount": 6}', headers: {X-Missing: a}}
          - {url: "https://pay.test/rec…"}
          - {url: "https://pay.test/never"}
`)
	got := newCLI(t).run("plugin", "test", module, "--cases", cases)
	for _, want := range []string{"GET https://pay.test/received", "http[0].body.amount", "http[0].headers.X-Missing", "http[2]"} {
		if got.code == 0 || !strings.Contains(got.out, want) || strings.Contains(got.out, "http[1]") {
			t.Errorf("want a failure with %q, got %+v", want, got)
		}
	}
}

func TestBadOutboundSettingsNameTheRemedy(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	plugin := func(keys string) string { return "queues: [{name: q}]\nplugins: [{name: p, queue: q, " + keys + "}]" }
	const url = `url: "https://a.test"`
	for yaml, want := range map[string]string{
		plugin(`source: x, capabilities: ["https://a.test"]`):                             "begins with http:",
		plugin(`source: x, capabilities: ["http:https://a.test/v1"]`):                     "write http:https://a.test",
		plugin(`source: x, capabilities: [http]`):                                         "http:https://HOST",
		plugin(`source: x, on_unavailable: retry`):                                        "postpone, fail",
		plugin(`source: x, max_postponement: 0s`):                                         "on_unavailable: fail",
		plugin(`source: x, unavailable_statuses: [200]`):                                  "400 to 599",
		plugin(`source: x, push: {` + url + `}`):                                          "source does not apply",
		plugin(`top: 5, push: {` + url + `}`):                                             "top does not apply",
		plugin(`limits: {time: 1m}, push: {` + url + `}`):                                 "http_time",
		plugin(`push: {url: a.test}`):                                                     "https:// or http://",
		plugin(`push: {` + url + `, headers: {A: "${T}"}}`):                               "secrets: {T: env:T}",
		plugin(`push: {` + url + `, headers: {A: "env:T"}}`):                              "write ${NAME}",
		plugin(`push: {` + url + `, signing_secrets: [whsec_private]}`):                   "the name of a secret",
		`host: {outbound: {proxy: "user:private@proxy"}}`:                                 "http://proxy.internal:3128",
		`host: {outbound: {allow_networks: [internal]}}`:                                  "10.0.0.0/8",
		`host: {outbound: {deny_networks: [internal]}}`:                                   "deny_networks has",
		`host: {outbound: {deny_networks: [10.0.0.0/8], proxy: "http://proxy.test"}}`:     "in the proxy",
		`host: {memory_budget: 1MiB}`:                                                     "at least 64MiB",
		`schedules: [{name: s, cron: "@daily", to: a, queue: b}]`:                         "remove one",
		"queues: [{name: ab}]\n" + `schedules: [{name: s, cron: "@daily", queue: other}]`: "neither in this file",
	} {
		if got := s.refused(2, []string{"apply", "-f", writeFile(t, "f.yaml", yaml)}, want); strings.Contains(got.err, "private") {
			t.Errorf("the error repeats a secret: %s", got.err)
		}
	}
}

// buildModule compiles the plugin in dir to the file out.
func buildModule(t testing.TB, dir, out string) {
	t.Helper()
	code, err := pluginbuild.Compile(t.Context(), dir)
	if err == nil {
		err = os.WriteFile(out, code, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
