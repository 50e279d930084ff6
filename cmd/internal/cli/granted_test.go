package cli

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// leaky is the folder of a plugin that says its secret everywhere.
func leaky(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join("..", "..", "..", "host", "guest", "testdata", "leaky"))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestWhatIsNotGranted: apply, serve and plugin inspect refuse a plugin that asks for more than the file grants, and say what to write.
func TestWhatIsNotGranted(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	module := filepath.Join(t.TempDir(), "leaky.wasm")
	s.must("plugin", "build", leaky(t), "--out", module)
	const entry = "queues: [{name: q}]\nplugins:\n- {name: p, queue: q, source: "
	const missing = "plugin p asks for secret:TOKEN, queue:sink, which the config file does not grant; add capabilities: [queue:sink], secrets: {TOKEN: env:TOKEN}"
	lacks := writeFile(t, "lacks.yaml", entry+module+"}\n")
	s.refused(2, []string{"apply", "-f", lacks}, "lacks.yaml:3: "+missing)
	s.refused(2, []string{"apply", "-f", writeFile(t, "folder.yaml", entry+leaky(t)+"}\n")}, "folder.yaml:3: "+missing)
	s.refused(2, []string{"serve", "-f", lacks}, missing)
	s.refused(2, []string{"plugin", "inspect", module, "-f", lacks}, missing)

	grants := writeFile(t, "grants.yaml", entry+module+", capabilities: ['queue:*'], secrets: {TOKEN: env:NO_SUCH_VARIABLE}}\n")
	s.must("apply", "-f", grants) // the host has the secret, not who applies
	s.refused(2, []string{"serve", "-f", grants}, "grants.yaml:3: the secret TOKEN of plugin p is missing: set the variable NO_SUCH_VARIABLE for this process, or in .env, which only parley dev reads")
	m := s.must("plugin", "inspect", module, "-f", grants).object(t)["manifest"].(map[string]any)
	if m["name"] != "leaky" || len(m["capabilities"].([]any)) != 2 {
		t.Errorf("inspect shows the manifest %v", m)
	}
	t.Setenv("PARLEY_FILE", lacks) // as for serve
	s.must("plugin", "inspect", module)
	t.Setenv("PARLEY_FILE", "")
	s.refused(2, []string{"plugin", "inspect", module, "-f", writeFile(t, "none.yaml", "queues: [{name: q}]\n")}, "has no plugin with the source")

	s.refused(2, []string{"apply", "-f", writeFile(t, "told.yaml", entry+module+", secrets: {TOKEN: hunter2-rabbit}}\n")}, "told.yaml:3: secrets TOKEN must be env:VARIABLE or file:PATH")
	if r := s.run("apply", "-f", writeFile(t, "told.yaml", entry+module+", secrets: {TOKEN: hunter2-rabbit}}\n")); strings.Contains(r.err, "hunter2") {
		t.Errorf("the refusal tells the secret: %s", r.err)
	}
	s.must("apply", "-f", writeFile(t, "elsewhere.yaml", entry+"/not/on/this/machine.wasm}\n"))
}

// received keeps every request that comes to it, as it is.
type received struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (r *received) ServeHTTP(_ http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text.Write(body)
}

func (r *received) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

// TestASecretLeavesNoTrace: whatever becomes of a handler that says its secret wherever it can, the secret is nowhere in what the run leaves behind. SIGHUP
// brings the next one.
func TestASecretLeavesNoTrace(t *testing.T) {
	tier.Slow(t)
	collector := &received{}
	otel := httptest.NewServer(collector)
	t.Cleanup(otel.Close)
	server := redistest.Borrow(t)
	s := cli{t, server.URL(), "shop"}
	const first, second = "hunter2-rabbit", "another-long-word"
	token := writeFile(t, "token", first+"\n")
	file := writeFile(t, "f.yaml", `
host: {http: "127.0.0.1:0"}
queues: [{name: q, retry: {initial: 1h, max: 1h}, poison_message_handling: {status: off}}, {name: last, max_delivery_count: 1}, {name: sink}]
plugins:
  - {name: p, source: `+leaky(t)+`, queue: q, capabilities: [queue:sink], secrets: {TOKEN: "file:`+token+`"}}
  - {name: l, source: `+leaky(t)+`, queue: last, capabilities: [queue:sink], secrets: {TOKEN: "file:`+token+`"}}
`)
	cmd, out, errs := command(t, "serve", "-f", file, "--redis", s.redis, "--namespace", s.ns, "--log-format", "json")
	cmd.Env = append(cmd.Env, "OTEL_EXPORTER_OTLP_ENDPOINT="+otel.URL, "OTEL_BSP_SCHEDULE_DELAY=20", "OTEL_BLRP_SCHEDULE_DELAY=20")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	awaitReady(t, out, errs)
	for _, body := range []string{"commit", "fail", "panic", "dead"} {
		s.must("send", "q", "--body", body)
		s.must("send", "last", "--body", body)
	}
	redistest.Eventually(t, "all messages to be handled", func() bool {
		q, last := s.counts("q"), s.counts("last")
		return q["retrying"] == 2.0 && q["dead_letter"] == 1.0 && last["dead_letter"] == 3.0
	})
	_, metrics := page(t, httpOf(t, &process{t: t, err: errs})+"/metrics")
	redistest.Eventually(t, "spans and logs", func() bool {
		return strings.Contains(collector.String(), "with ***") && strings.Contains(collector.String(), "log ***")
	})
	left := map[string]string{
		"Redis": redistest.Dump(t, server.Client(t), "*"), "the metrics": metrics,
		"the dead letters": s.must("deadletter", "list", "last").out, "the events": s.must("events").out, "peek": s.must("peek", "q").out,
	}
	if !strings.Contains(left["Redis"], "refused:%20***") || !strings.Contains(left["the dead letters"], "very ***") {
		t.Error("what the handler said is not there at all")
	}

	if err := os.WriteFile(token, []byte(second), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	await(t, errs, "secrets and certificates were reloaded", ended)
	s.must("send", "q", "--body", "send")
	if got := s.awaitMessages("sink", 1)[0]["body"]; got != second {
		t.Errorf("after SIGHUP the secret is %v, want %s", got, second)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := exitCode(t, <-ended); code != 0 {
		t.Errorf("it ended with %d", code)
	}
	left["the log"], left["standard output"], left["the collector"] = errs.String(), out.String(), collector.String()
	for where, text := range left {
		for _, secret := range []string{first, second, base64.StdEncoding.EncodeToString([]byte("user:" + first))[8:20]} {
			if i := strings.Index(text, secret); i >= 0 {
				t.Errorf("%s has %q: …%s…", where, secret, text[max(0, i-200):min(len(text), i+100)])
			}
		}
	}
}
