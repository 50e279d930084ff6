package cli

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// httpOf is where a host answers probes, by its log.
func httpOf(t *testing.T, p *process) string {
	t.Helper()
	found := regexp.MustCompile(`"http":"([^"]+)"`).FindStringSubmatch(p.err.String())
	if found == nil {
		t.Fatalf("the log does not say where it answers:\n%s", p.err.String())
	}
	return "http://" + found[1]
}

// page is what stands at a URL, with its status; 0 when nobody answers.
func page(t *testing.T, url string) (int, string) {
	t.Helper()
	res, err := http.Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(body)
}

// awaitPage polls a page until it has a status and a text.
func awaitPage(t *testing.T, url string, status int, text string) {
	t.Helper()
	redistest.Eventually(t, url+": "+text, func() bool {
		got, body := page(t, url)
		return got == status && strings.Contains(body, text)
	})
}

// TestProbes follows a host that runs, loses its Redis for a while, and drains.
func TestProbes(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	s := cli{t, server.URL(), "shop"}
	module, err := filepath.Abs(filepath.Join("..", "..", "..", "host", "guest", "testdata", "trouble.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	// The plugin runs until its time is over: so long the host drains.
	file := writeFile(t, "f.yaml", `
host: {http: "127.0.0.1:0"}
queues: [{name: q}]
plugins: [{name: p, source: `+module+`, queue: q, limits: {time: 4s, memory: 1MiB}}]
`)
	p := s.start("serve", "-f", file)
	p.ready()
	at := httpOf(t, p)
	awaitPage(t, at+"/readyz", 200, "ready\n")
	awaitPage(t, at+"/version", 200, `"go":"go1.`)
	awaitPage(t, at+"/metrics", 200, "parley_readers")
	server.Pause(t)
	awaitPage(t, at+"/readyz", 503, "not ready: Redis does not answer")
	awaitPage(t, at+"/livez", 200, "alive")
	server.Resume(t)
	awaitPage(t, at+"/readyz", 200, "ready")
	s.must("send", "q", "--body", "l")
	awaitPage(t, at+"/metrics", 200, `parley_state="busy",service_namespace="shop"} 1`) // what is only locked is given back at once
	p.stop()
	awaitPage(t, at+"/readyz", 503, "not ready: draining")
	awaitPage(t, at+"/livez", 200, "alive")
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
	if status, body := page(t, at+"/livez"); status != 0 {
		t.Errorf("after its end: %d %s", status, body)
	}
}

// TestAddressesOfPages: one that is taken ends the host before it has done anything; what Prometheus reads may have the same.
func TestAddressesOfPages(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	serve := func(host string, more ...string) []string {
		return append([]string{"serve", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]\nhost: "+host+"\n")}, more...)
	}
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	s.refused(1, serve(`{http: "`+taken.Addr().String()+`"}`), taken.Addr().String(), "address already in use", "change the port")
	s.refused(2, serve(`{http: "9465"}`), "f.yaml:2: http must be host:port", `got "9465"`)
	s.refused(2, serve(`{http: "192.0.2.1:`+port+`"}`), "f.yaml:2: http 192.0.2.1:"+port+" cannot be bound")
	s.refused(2, serve(`{http: "127.0.0.1:9465", telemetry: {prometheus: ":9465"}}`), "f.yaml:2: prometheus :9465 and http 127.0.0.1:9465 use the same port")
	s.refused(2, serve("{drain: 1s}", "--pprof"), "--pprof", "host: {http: 127.0.0.1:9465}")
	if q := s.must("queue", "list").lines(t); len(q) != 0 {
		t.Errorf("a host that could not listen applied its file: %v", q)
	}
	free, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	p := s.start(serve(fmt.Sprintf(`{http: "127.0.0.1:%d", telemetry: {prometheus: "127.0.0.1:%[1]d"}}`, free), "--pprof")...)
	p.ready()
	awaitPage(t, httpOf(t, p)+"/metrics", 200, "parley_queue_messages")
	awaitPage(t, httpOf(t, p)+"/debug/pprof/", 200, "goroutine")
	if r := p.end(); r.code != 0 || strings.Contains(r.err, "failed to serve the metrics endpoint") {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
}
