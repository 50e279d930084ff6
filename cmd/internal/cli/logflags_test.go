package cli

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// records are the lines of a log in JSON.
func records(t *testing.T, log string) (all []map[string]any) {
	t.Helper()
	for line := range strings.Lines(log) {
		var r map[string]any
		if err := json.Unmarshal([]byte(line), &r); err != nil || r["level"] == nil {
			t.Fatalf("a line of the log is no record: %v: %s", err, line)
		}
		all = append(all, r)
	}
	return all
}

// TestTheStartLine says what runs where: for programs, and for people.
func TestTheStartLine(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "host: {drain: 7s}\nqueues: [{name: a}, {name: b}]\nplugins: [{name: p, source: p.wasm, queue: a, max_queue_readers: 3, limits: {memory: 2MiB}}]\n")
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "p.wasm"), handlerModule(1, "parley_handle"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(args ...string) string {
		t.Helper()
		p := s.startAsSaid(append([]string{"serve", "-f", file}, args...)...)
		p.await("ready")
		return p.end().err
	}
	var line map[string]any
	for _, r := range records(t, start("--log-format", "json")) {
		if strings.HasPrefix(r["msg"].(string), "serving namespace "+s.ns) {
			line = r
		}
	}
	if line == nil || line["version"] == "" || line["namespace"] != s.ns || line["server"] != s.redis || line["drain"] != "7s" || line["lease"] != "10s" || len(line["queues"].([]any)) != 2 {
		t.Fatalf("the start line is %v", line)
	}
	plugin := line["plugins"].([]any)[0].(map[string]any)
	if plugin["plugin"] != "p" || plugin["queue"] != "a" || len(plugin["sha256"].(string)) != 64 || plugin["max_queue_readers"] != 3.0 ||
		plugin["limits"].(map[string]any)["memory_bytes"] != float64(2<<20) {
		t.Errorf("its plugin is %v", plugin)
	}
	text := start()
	if want := `queues="a, b" plugins="p@` + plugin["sha256"].(string)[:12] + ` on a (3 readers, 2 MiB, 5m0s)"`; !strings.Contains(text, want) {
		t.Errorf("the log lacks %s:\n%s", want, text)
	}
	if quiet := start("--log-level", "error"); quiet != "" {
		t.Errorf("a log of errors has %s", quiet)
	}
}

// TestTheLogHasTheErrorThatEndsAHost, as a record when the log is JSON.
func TestTheLogHasTheErrorThatEndsAHost(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	file := writeFile(t, "f.yaml", "host: {http: \""+taken.Addr().String()+"\"}\n")
	var out, errs safeBuffer
	began := time.Now().Truncate(time.Second)
	code := run(t.Context(), []string{"serve", "-f", file, "--log-format", "json"}, &out, &errs, strings.NewReader(""))
	all := records(t, errs.String())
	if len(all) != 1 || all[0]["level"] != "ERROR" || all[0]["msg"] != "parley serve ends" {
		t.Fatalf("the log is %v", all)
	}
	if e := all[0]["error"].(map[string]any); code != 1 || e["exit"] != 1.0 || !strings.Contains(e["message"].(string), "address already in use") {
		t.Errorf("exit %d, and the error is %v", code, e)
	}
	if at, err := time.Parse(time.RFC3339, all[0]["time"].(string)); err != nil || at.Before(began) {
		t.Errorf("it has the time %v", all[0]["time"])
	}
	s := newCLI(t)
	s.refused(2, []string{"serve", "-f", file, "--log-format", "xml"}, `--log-format must be text or json, got "xml"`)
	s.refused(2, []string{"serve", "-f", file, "--log-level", "loud"}, `--log-level must be debug, info, warn or error, got "loud"`)
}
