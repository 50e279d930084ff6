package cli

import (
	"bytes"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"parley/broker/redisbroker"
	"parley/internal/testkit/redistest"
)

// remoteHost is a host with the HTTP API, and the variables of a pipeline that uses it.
type remoteHost struct {
	*deployment
	env map[string]string
}

const remoteQueues = `name: shop
queues:
  - {name: q, max_delivery_count: 1}
  - {name: plain}
  - {name: doomed}
  - {name: reports, jobs: {}}
plugins: [{name: shop, source: source.wasm, queue: q}]
`

func newRemoteHost(t *testing.T) *remoteHost {
	port, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	d.module("source", moody(t))
	d.yaml = filepath.Join(d.dir, "f.yaml")
	if err := os.WriteFile(d.yaml, fmt.Appendf(nil, "host: {cache: cache, api: {listen: '127.0.0.1:%d'}}\n%s", port, remoteQueues), 0o600); err != nil {
		t.Fatal(err)
	}
	d.start()
	token := d.must("token", "create", "ci", "--role", "manage").object(t)["token"].(string)
	return &remoteHost{d, map[string]string{"PARLEY_REMOTE": fmt.Sprint("http://127.0.0.1:", port), "PARLEY_TOKEN": token}}
}

// with returns the same host with other variables, given as names and values in turn.
func (h *remoteHost) with(variables ...string) *remoteHost {
	env := maps.Clone(h.env)
	for i := 0; i < len(variables); i += 2 {
		env[variables[i]] = variables[i+1]
	}
	return &remoteHost{h.deployment, env}
}

func (h *remoteHost) runWith(ctx context.Context, out, errs io.Writer, args ...string) int {
	a := app{stdout: out, stderr: errs, stdin: strings.NewReader(""), getenv: func(name string) string { return h.env[name] }}
	return a.run(ctx, args)
}

// remotely runs a command with the variables and without a Redis address.
func (h *remoteHost) remotely(args ...string) result {
	var out, errs bytes.Buffer
	return result{h.runWith(h.t.Context(), &out, &errs, args...), out.String(), errs.String()}
}

func (h *remoteHost) fails(code int, args string, texts ...string) {
	h.t.Helper()
	r := h.remotely(strings.Fields(args)...)
	checkRefusal(h.t, r, code, []string{args}, texts...)
	if token := h.env["PARLEY_TOKEN"]; token != "" && strings.Contains(r.out+r.err, token) {
		h.t.Errorf("parley %s printed the token", args)
	}
}

// behind puts a handler in front of the host.
func (h *remoteHost) behind(handle func(w http.ResponseWriter, r *http.Request, host http.Handler)) *httptest.Server {
	target, _ := url.Parse(h.env["PARLEY_REMOTE"])
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, proxy) }))
	h.t.Cleanup(server.Close)
	return server
}

func TestARemoteThatCannotServeIsExplained(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	var strayRequests atomic.Int32
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { strayRequests.Add(1) }))
	defer elsewhere.Close()
	front := h.behind(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		prefix, _, _ := strings.Cut(r.URL.Path, "/v1/")
		switch w.Header().Set("Content-Type", "text/html"); prefix {
		case "/parley":
			w.Header().Del("Content-Type")
			http.StripPrefix(prefix, host).ServeHTTP(w, r)
		case "/moved":
			http.Redirect(w, r, elsewhere.URL, http.StatusTemporaryRedirect)
		case "/down":
			w.WriteHeader(http.StatusBadGateway)
		case "/old":
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"code":"RouteNotFound","detail":"there is no such route"}`)
		default:
			_, _ = io.WriteString(w, "<html>Welcome</html>")
		}
	})
	front.StartTLS()
	ca := writeFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
	at := func(path string) *remoteHost { return h.with("PARLEY_REMOTE", front.URL+path, "PARLEY_REMOTE_CA", ca) }

	inFile := at("/parley/").with("PARLEY_TOKEN", "", "PARLEY_TOKEN_FILE", writeFile(t, "token", h.env["PARLEY_TOKEN"]+"\r\n"))
	if r := inFile.remotely("queue", "list"); r.code != 0 || !strings.Contains(r.out, "reports") {
		t.Errorf("behind a proxy with TLS and a prefix: %+v", r)
	}
	at("/parley").with("PARLEY_REMOTE_CA", "").fails(5, "queue list", "unknown authority", "--remote-ca")
	at("/moved").fails(5, "queue list", "redirects to "+elsewhere.URL)
	at("/down").fails(5, "queue list", "a proxy answered 502 Bad Gateway, as text/html")
	at("/old").fails(5, "queue list", "older than this command line", "wrong path")
	at("").fails(5, "queue list", "200 OK, as text/html", "path prefix")
	if strayRequests.Load() > 0 {
		t.Error("the redirect was followed")
	}
	elsewhere.Close()
	h.with("PARLEY_REMOTE", elsewhere.URL).fails(5, "queue list", "cannot be reached", "refused")
	h.with("PARLEY_REMOTE", "parley.example.com").fails(2, "queue list", "such as https://")
	h.with("PARLEY_TOKEN", "").fails(2, "queue list", "needs a token in PARLEY_TOKEN")
	h.fails(2, "queue list --namespace other", "serves namespace "+h.ns)
	h.fails(2, "queue list --remote http://a --redis redis://b", "give one")
	h.fails(2, "queue list --remote=", "--remote is empty")
	h.fails(2, "serve -f "+h.yaml, "needs Redis")

	brief := h.with("PARLEY_TOKEN", h.must("token", "create", "brief", "--role", "read", "--ttl", "1ms").object(t)["token"].(string))
	redistest.Eventually(t, "the token to expire", func() bool { return brief.remotely("workers").code != 0 })
	brief.fails(5, "workers", `token "brief" expired`)

	if r := h.remotely("doctor", "--redis", h.redis, "--namespace", h.ns); strings.Contains(r.err, "needs Redis") {
		t.Errorf("--redis does not override PARLEY_REMOTE: %+v", r)
	}
	urlOnly := h.with("PARLEY_REMOTE", "", "PARLEY_URL", front.URL, "PARLEY_REDIS", h.redis, "PARLEY_NAMESPACE", h.ns)
	if r := urlOnly.remotely("queue", "list"); r.code != 0 {
		t.Errorf("PARLEY_URL has an effect: %+v", r)
	}
}

func TestABrokenConnectionRepeatsAndHalvesNothing(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	front := h.behind(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		switch filepath.Base(r.URL.Path) {
		case "SendCopies":
			host.ServeHTTP(httptest.NewRecorder(), r)
		case "DeployPlugin":
			if r.ContentLength > 1<<25 { // more than the sockets hold
				break
			}
			r.Body = io.NopCloser(io.LimitReader(r.Body, r.ContentLength-1))
			host.ServeHTTP(httptest.NewRecorder(), r)
		default:
			host.ServeHTTP(w, r)
			return
		}
		panic(http.ErrAbortHandler)
	})
	front.Start()
	broken := h.with("PARLEY_REMOTE", front.URL)
	broken.fails(1, "send plain --body x", "UnknownWhetherStored", "check before you repeat")
	h.wantCount("plain", "total", 1)
	broken.fails(1, "plugin deploy shop --file "+h.module("two", variant(moody(t), "2")), "was lost")
	broken.fails(5, "plugin deploy shop --file "+h.module("large", variant(moody(t), strings.Repeat("x", 1<<25))), "nothing was changed")
	if versions := h.run("plugin", "history", "shop").out; strings.Contains(versions, sha256Of(variant(moody(t), "2"))) {
		t.Errorf("half an upload was stored: %s", versions)
	}
}

func TestAFollowerOutlastsItsHost(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	h.must("job", "start", "reports", "--id", "a", "--body", "x")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var events, job, warnings safeBuffer
	eventsCode, jobCode := make(chan int), make(chan int)
	go func() {
		eventsCode <- h.runWith(ctx, &events, &warnings, "events", "--follow", "--type", "purged", "-o", "json")
	}()
	go func() { jobCode <- h.runWith(ctx, &job, io.Discard, "job", "wait", "reports", "a", "--follow") }()
	purge := func(count int) {
		h.must("send", "plain", "--body", "x")
		h.must("queue", "purge", "plain", "--yes")
		redistest.Eventually(t, "the event", func() bool { return strings.Count(events.String(), "\n") >= count })
	}
	purge(1)
	redistest.Eventually(t, "the job's status", func() bool { return strings.Contains(job.String(), "queued") })
	h.restart()
	purge(2)
	h.must("job", "cancel", "reports", "a")
	if code := <-jobCode; code != 7 {
		t.Errorf("job wait exited with %d: %s", code, job.String())
	}
	interrupt()
	if code := <-eventsCode; code != 0 || strings.Count(events.String(), "\n") != 2 || !strings.Contains(warnings.String(), "reconnecting") {
		t.Errorf("events exited with %d after %s%s", code, events.String(), warnings.String())
	}
}

func TestWhatIsSentThroughAHostStaysInTheCallersTrace(t *testing.T) {
	t.Parallel()
	const traceID = "4bf92f3577b34da6a3ce929d0e0e4736"
	h := newRemoteHost(t).with("TRACEPARENT", "00-"+traceID+"-00f067aa0ba902b7-01", "BAGGAGE", "tenant=acme")
	h.apply("name: talk\nqueues: [{name: web}, {name: stock}]\nservices: [{name: //Web, queue: web}, {name: //Stock, queue: stock, contracts: [DEFAULT]}]")
	handle := h.must("dialog", "begin", "--from", "//Web", "--to", "//Stock").object(t)["conversation_handle"].(string)
	for queue, command := range map[string]string{
		"plain": "send plain --body x", "doomed": "send doomed --from-ndjson " + writeFile(t, "lines", `{"body":"x"}`),
		"reports": "job start reports --body x", "stock": "dialog send " + handle + " --body x",
	} {
		if r := h.remotely(strings.Fields(command)...); r.code != 0 {
			t.Fatalf("%s: %+v", command, r)
		}
		properties := h.must("receive", queue, "--wait", "1m").object(t)["properties"].(map[string]any)
		if !strings.Contains(fmt.Sprint(properties["traceparent"]), traceID) || properties["baggage"] != "tenant=acme" {
			t.Errorf("%s stored the properties %v", command, properties)
		}
	}
	job := h.must("job", "start", "reports", "--body", "x").object(t)
	if r := h.remotely("job", "signal", "reports", job["id"].(string), "go"); r.code != 0 {
		t.Fatalf("job signal: %+v", r)
	}
	number, _, _ := strings.Cut(job["uid"].(string), "-")
	record := redistest.Shared(t).Client(t).HGetAll(t.Context(), "{"+h.ns+"/reports}:job:"+number).Val()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(record)), func(field string) bool {
		return strings.HasPrefix(field, "sender:") && strings.Contains(record[field], traceID)
	}) {
		t.Errorf("job signal stored %v", record)
	}
	if r := h.with("TRACEPARENT", "a\nb").remotely("queue", "list"); r.code != 0 {
		t.Errorf("a malformed variable fails a command: %+v", r)
	}
}

func TestATokenLiftsAFence(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: h.redis, Namespace: h.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if _, err := b.Recovery(t.Context(), "removed"); err != nil { // registers the database with every queue
		t.Fatal(err)
	}
	if r := h.remotely("database", "lift-fence", "removed", "-o", "json"); r.code != 0 || fmt.Sprint(r.object(t)["queues"]) != "4" {
		t.Errorf("got %+v, want four queues", r)
	}
	if events := h.must("events", "--type", "fence_lifted").out; !strings.Contains(events, "token:ci") {
		t.Errorf("no event names the token: %s", events)
	}
	h.fails(4, "database lift-fence removed", "no queue waits")
}

func TestADeployTokenGetsTheHintsOfItsErrors(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	pipeline := h.with("PARLEY_TOKEN", h.must("token", "create", "pipeline", "--role", "deploy").object(t)["token"].(string))
	h.must("plugin", "deploy", "shop", "--file", h.asks("none", "[]"))
	pipeline.fails(2, "plugin deploy shop --file "+h.asks("more", "[state]"), "may not do: deploy it with --allow")
}

func TestAReceiveThroughAHostIsBoundedAndEndsWithTheHost(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	h.must("send", "plain", "--count", "250", "--body", "x")
	h.fails(2, "receive plain --max 101 --settle abandon", "at most 100 messages at once")
	if r := h.remotely("receive", "plain", "--max", "1000", "-o", "json"); r.code != 0 || len(r.lines(t)) != 250 {
		t.Errorf("a receive in batches: exit %d with %d messages: %s", r.code, len(r.lines(t)), r.err)
	}
	h.wantCount("plain", "total", 0)

	isWaiting := make(chan struct{})
	front := h.behind(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if filepath.Base(r.URL.Path) == "Receive" {
			w = headerWatcher{w, isWaiting}
		}
		host.ServeHTTP(w, r)
	})
	front.Start()
	go func() {
		<-isWaiting
		h.restart()
		close(isWaiting)
	}()
	h.with("PARLEY_REMOTE", front.URL).fails(5, "receive plain --wait 1h", "the host is shutting down")
	<-isWaiting
}

// headerWatcher reports when the host has begun its answer.
type headerWatcher struct {
	http.ResponseWriter
	begun chan<- struct{}
}

func (w headerWatcher) WriteHeader(status int) {
	w.ResponseWriter.WriteHeader(status)
	w.begun <- struct{}{}
}
