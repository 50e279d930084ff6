package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/plugin/cases"
)

// deadOfSession leaves a dead letter of a session with state, and returns its number.
func deadOfSession(t *testing.T, s cli) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "q.yaml")
	if err := os.WriteFile(file, []byte("queues: [{name: orders}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("apply", "-f", file)
	s.must("send", "orders", "--session", "w", "--body", "a")
	s.must("session", "state", "set", "orders", "w", "k", "v")
	s.must("message", "dead-letter", "orders", "1", "--reason", "Odd")
	return "1"
}

// TestReplay runs versions on a dead letter that stays where it is.
func TestReplay(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	seq := deadOfSession(t, s)
	for answer, outcome := range []string{cases.Committed, cases.RolledBack, cases.DeadLettered} {
		module := filepath.Join(t.TempDir(), "p.wasm")
		if err := os.WriteFile(module, answeringModule(1, "parley_handle", byte(answer)), 0o600); err != nil {
			t.Fatal(err)
		}
		got := s.must("plugin", "replay", "--deadletter", "orders", seq, "--file", module).object(t)
		if got["outcome"] != outcome || len(got["sha256"].(string)) != 64 || got["state_after"].(map[string]any)["k"] != "dg==" {
			t.Errorf("a version that answers %d: got %v, want %s with the state", answer, got, outcome)
		}
	}
	module := filepath.Join(t.TempDir(), "p.wasm")
	if err := os.WriteFile(module, answeringModule(1, "parley_handle", 1), 0o600); err != nil {
		t.Fatal(err)
	}
	s.refused(4, []string{"plugin", "replay", "p", seq, "--deadletter", "orders"}, `plugin "p" was never deployed`)
	digest := s.must("plugin", "deploy", "p", "--file", module, "--wait", "0s", "--allow").object(t)["sha256"].(string)
	for _, version := range [][]string{nil, {"--digest", digest[:10]}} {
		got := s.must(append([]string{"plugin", "replay", "p", seq, "--deadletter", "orders"}, version...)...).object(t)
		if got["sha256"] != digest || got["outcome"] != cases.RolledBack {
			t.Errorf("the deployed version: got %v", got)
		}
	}
	if all := s.must("deadletter", "list", "orders").lines(t); len(all) != 1 || all[0]["delivery_count"] != 0.0 {
		t.Errorf("the dead letter is not as it was: %v", all)
	}
	file := writeFile(t, "f.yaml", "queues: [{name: orders}]\nplugins: [{name: p, source: "+module+", queue: orders}]")
	if r := s.run("plugin", "replay", "p", seq, "--deadletter", "orders", "--commit", "--config", file); r.code != 1 || !strings.Contains(r.err, "stays, since this version does not commit it") {
		t.Errorf("commit of a version that rolls back: exit %d, %s", r.code, r.err)
	}
	s.must("deadletter", "show", "orders", seq)
	s.refused(2, []string{"plugin", "replay", seq}, "--deadletter is missing")
	s.refused(2, []string{"plugin", "replay", seq, "--deadletter", "orders"}, "--file", "--config")
	s.refused(2, []string{"plugin", "replay", seq, "--deadletter", "orders", "--digest", "00"}, "--digest requires a plugin name")
	s.refused(4, []string{"plugin", "replay", "9", "--deadletter", "orders", "--file", "x.wasm"}, "no dead letter 9")
	s.refused(2, []string{"plugin", "replay", seq, "--deadletter", "orders", "--file", "x.wasm"}, "x.wasm", "no such file")

	if err := os.WriteFile(module, answeringModule(1, "parley_handle", 0), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("plugin", "replay", seq, "--deadletter", "orders", "--file", module, "--commit", "--config", file)
	s.refused(4, []string{"deadletter", "show", "orders", seq}, "no dead letter 1")
}

// TestDeadLetterAsCase: what it prints is a file of cases, with the plugin of a configuration file when one is named.
func TestDeadLetterAsCase(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	seq := deadOfSession(t, s)
	file := filepath.Join(t.TempDir(), "shop.yaml")
	if err := os.WriteFile(file, []byte("queues: [{name: orders}]\nplugins: [{name: p, source: p.wasm, queue: orders, config: {a: b}, limits: {time: 2s}}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := s.must("deadletter", "show", "orders", seq, "--as-case", "--config", file).out
	f, err := cases.Parse("f.yaml", []byte(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if c := f.Cases[0]; c.State["k"] != "v" || c.Queue != "orders" || f.Config["a"] != "b" || f.Limits.Time.String() != "2s" || c.Steps[0].Messages[0].Body != "a" {
		t.Errorf("got %+v", f)
	}
	if err := os.WriteFile(file, []byte("queues: [{name: other}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.refused(2, []string{"deadletter", "show", "orders", seq, "--config", file}, `has no plugin for the queue "orders"`)
}

// TestReplayDoesAsHostsDo: what is deployed wins over the source, and nothing is committed without the file.
func TestReplayDoesAsHostsDo(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	seq := deadOfSession(t, s)
	source, next := answeringModule(1, "parley_handle", 1), answeringModule(1, "parley_handle", 0)
	file := writeFile(t, "f.yaml", "queues: [{name: orders}]\nplugins: [{name: p, source: "+writeFile(t, "1.wasm", string(source))+", queue: orders}]")
	want := func(code []byte, args ...string) {
		t.Helper()
		got := s.text(append([]string{"plugin", "replay", "--deadletter", "orders", "--config", file}, args...)...)
		if digest := sha256Of(code)[:12]; !strings.HasPrefix(got, "# version "+digest) {
			t.Errorf("%v: got %s, want version %s", args, got, digest)
		}
	}
	want(source, "p", seq)
	s.must("plugin", "deploy", "p", "--file", writeFile(t, "2.wasm", string(next)), "--allow")
	want(next, seq)
	s.refused(2, []string{"plugin", "replay", "p", seq, "--deadletter", "orders", "--commit"}, "add --config FILE")
	want(next, "p", seq, "--commit")
}
