package jaegertest

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// jaegerConfig has Jaeger take OTLP over HTTP, store it, and answer queries: nothing else, since each part listens somewhere.
// It uses Badger, because the memory store of this version finds nothing for the search error=true.
const jaegerConfig = `
service:
  extensions: [jaeger_storage, jaeger_query]
  pipelines:
    traces: {receivers: [otlp], exporters: [jaeger_storage_exporter]}
  telemetry:
    metrics: {level: none}
    logs: {level: warn}
extensions:
  jaeger_storage: {backends: {kept: {badger: {ephemeral: true}}}}
  jaeger_query:
    storage: {traces: kept}
    http: {endpoint: "%s"}
    grpc: {endpoint: "%s"}
receivers:
  otlp: {protocols: {http: {endpoint: "%s"}}}
exporters:
  jaeger_storage_exporter: {trace_storage: kept}
`

// system is a Redis, a Jaeger, and a host whose spans go there.
type system struct {
	t      *testing.T
	bin    string // the command parley
	jaeger string // URL of its API
	env    []string
}

// start builds and starts all of them, for the rest of the test.
func start(t *testing.T, definitions string) *system {
	t.Helper()
	dir := t.TempDir()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	redis, query, grpc, otlp := address(t), address(t), address(t), address(t)
	s := &system{t: t, bin: filepath.Join(dir, "parley"), jaeger: "http://" + query, env: append(os.Environ(),
		"PARLEY_REDIS=redis://"+redis, "PARLEY_NAMESPACE=jaeger", "OTEL_EXPORTER_OTLP_ENDPOINT=http://"+otlp,
		"OTEL_METRICS_EXPORTER=none", "OTEL_LOGS_EXPORTER=none", "OTEL_BSP_SCHEDULE_DELAY=50")}
	build := exec.Command("go", "build", "-o", s.bin, "./cmd/runtime")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build parley: %v\n%s", err, out)
	}
	jaeger, err := exec.LookPath("jaeger")
	if err != nil {
		built, err := exec.Command("go", "tool", "-n", "jaeger").Output() // takes minutes the first time
		if err != nil {
			t.Fatalf("build Jaeger: %v", err)
		}
		jaeger = strings.TrimSpace(string(built))
	}

	_, port, _ := strings.Cut(redis, ":")
	s.run(exec.Command("redis-server", "--port", port, "--save", "", "--dir", dir))
	config := store(t, dir, "jaeger.yaml", fmt.Sprintf(jaegerConfig, query, grpc, otlp))
	s.run(exec.Command(jaeger, "--config", config))
	s.eventually("Redis and Jaeger to listen", func() bool {
		for _, addr := range []string{redis, otlp} {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				return false
			}
			_ = c.Close()
		}
		resp, err := http.Get(s.jaeger + "/api/services")
		if err != nil {
			return false
		}
		return resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
	acts := filepath.Join(root, "cmd", "internal", "cli", "testdata", "acts")
	file := store(t, dir, "parley.yaml", strings.NewReplacer("ACTS", acts, "ROOT", root).Replace(definitions))
	said := s.run(exec.Command(s.bin, "serve", "-f", file))
	s.eventually("the host to be ready", func() bool { return strings.Contains(said.String(), "ready") })
	return s
}

// run runs a program until the test ends, and returns what it says.
func (s *system) run(cmd *exec.Cmd) *output {
	s.t.Helper()
	said := &output{}
	cmd.Env, cmd.Stdout, cmd.Stderr = s.env, said, said
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if s.t.Failed() {
			s.t.Logf("%s said:\n%s", filepath.Base(cmd.Path), said)
		}
	})
	return said
}

// parley runs a command to its end, and returns what it prints.
func (s *system) parley(args ...string) string {
	s.t.Helper()
	cmd := exec.Command(s.bin, args...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("parley %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// eventually waits up to two minutes until ok says so.
func (s *system) eventually(what string, ok func() bool) {
	s.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !ok(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("waited two minutes for %s", what)
		}
	}
}

// output is what a program says, while it runs.
type output struct {
	mu   sync.Mutex // guards text
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// givenAddresses has those whose server may have yet to start.
var givenAddresses sync.Map

// address is one that nobody listens at.
func address(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, isGiven := givenAddresses.LoadOrStore(l.Addr().String(), true); isGiven {
		return address(t)
	}
	return l.Addr().String()
}

// store writes a file.
func store(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
