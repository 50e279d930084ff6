package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// author is somebody who writes a plugin, with dev running and another terminal.
type author struct {
	cli
	dev    *process
	module string
}

// newAuthor runs dev on a file whose plugin handler is a module that is not there yet.
func newAuthor(t *testing.T, queue string, flags ...string) *author {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "shop.yaml")
	if err := os.WriteFile(file, []byte("queues: ["+queue+"]\nplugins: [{name: p, source: p.wasm, queue: q}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := &author{cli: cli{t, "", redistest.Namespace(t)}, module: filepath.Join(dir, "p.wasm")}
	a.dev = a.start(append([]string{"dev", "-f", file}, flags...)...)
	a.dev.await(`"ready"`)
	a.redis = a.told("ready")[0]["redis"].(string)
	return a
}

// told are the lines of dev about one kind of step.
func (a *author) told(step string) (lines []map[string]any) {
	a.t.Helper()
	text := a.dev.out.String()
	for _, line := range (result{out: text[:strings.LastIndexByte(text, '\n')+1]}).lines(a.t) {
		if line["step"] == step {
			lines = append(lines, line)
		}
	}
	return lines
}

// save puts a module in the place of the old one, as editors and compilers do.
func (a *author) save(code []byte) {
	a.t.Helper()
	if err := os.WriteFile(a.module+"~", code, 0o600); err != nil {
		a.t.Fatal(err)
	}
	if err := os.Rename(a.module+"~", a.module); err != nil {
		a.t.Fatal(err)
	}
}

// builds waits until dev has told of so many builds, and returns the last.
func (a *author) builds(n int) map[string]any {
	a.t.Helper()
	redistest.Eventually(a.t, fmt.Sprintf("build %d", n), func() bool { return len(a.told("build")) >= n })
	return a.told("build")[n-1]
}

// TestDevLosesNothingWhileVersionsChange sends messages from another terminal while its author saves a plugin again and again.
func TestDevLosesNothingWhileVersionsChange(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q}")
	if first := a.builds(1); first["outcome"] != "failed" || !strings.Contains(first["text"].(string), "no such file") {
		t.Errorf("without a module it tells %v", first)
	}
	const versions, each = 6, 50
	for v := range versions {
		a.must("send", "q", "--count", fmt.Sprint(each), "--body", "x")
		a.save(handlerModule(byte(v+1), "parley_handle"))
		a.must("send", "q", "--count", fmt.Sprint(each), "--body", "x")
		if built := a.builds(v + 2); built["outcome"] != "" {
			t.Fatalf("version %d does not run: %v", v+1, built)
		}
	}
	redistest.Eventually(t, "all messages to be handled", func() bool { return a.counts("q")["total"] == 0.0 })
	done, by := map[any]bool{}, map[any]bool{}
	redistest.Eventually(t, "a line for each", func() bool { return len(a.told("attempt")) >= 2*versions*each })
	for _, line := range a.told("attempt") {
		if done[line["sequence_number"]] || line["outcome"] != "committed" {
			t.Errorf("one attempt a message should do: %v", line)
		}
		done[line["sequence_number"]], by[line["sha256"]] = true, true
	}
	if len(done) != 2*versions*each || len(by) < 2 {
		t.Errorf("%d messages were handled by %d versions, want %d by several", len(done), len(by), 2*versions*each)
	}
	a.must("audit")
	if r := a.dev.end(); r.code != 0 || r.err != "" {
		t.Errorf("it ended with %d: %s", r.code, r.err)
	}
}

// TestDevKeepsWhatRuns when the next version cannot.
func TestDevKeepsWhatRuns(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q}")
	a.builds(1)
	a.save(handlerModule(1, "parley_handle"))
	good := a.builds(2)
	a.save(handlerModule(1, "another_thing"))
	if bad := a.builds(3); bad["outcome"] != "failed" || !strings.Contains(bad["text"].(string), "parley_handle") || bad["sha256"] != good["sha256"] {
		t.Errorf("of a module without a handler it tells %v", bad)
	}
	a.must("send", "q", "--body", "x")
	redistest.Eventually(t, "the old version to handle a message", func() bool { return len(a.told("attempt")) == 1 })
	a.save(handlerModule(1, "parley_handle"))
	if back := a.builds(4); back["outcome"] != "" || back["sha256"] != good["sha256"] {
		t.Errorf("of the old module it tells %v", back)
	}
}

// TestDevAllowsWhatAPluginAsksFor: in a plugin's folder no file could grant it anything.
func TestDevAllowsWhatAPluginAsksFor(t *testing.T) {
	tier.Slow(t)
	dir := filepath.Join(t.TempDir(), "greeter")
	a := &author{cli: cli{t, "", redistest.Namespace(t)}}
	a.must("plugin", "new", "greeter", "--dir", dir)
	asks := func(text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "plugin.yaml"), []byte("name: greeter\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	asks("limits: {memory: 768MiB}\nconfig: {tone: {type: string, default: kind}}\n")
	a.dev = a.start("dev", dir)
	for n, next := range []string{"capabilities: [state]\n", "capabilities: [state, clock]\n", ""} {
		if got := a.builds(n + 1); got["outcome"] != "" {
			t.Fatalf("of build %d it tells %v", n+1, got)
		}
		asks(next)
	}
}

// TestDevClock: with --clock nobody waits for an hour.
func TestDevClock(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q, max_delivery_count: 3, retry: {initial: 1h, max: 10h, multiplier: 2, jitter: 0}}", "--clock")
	a.must("send", "q", "--body", "x", "--delay", "5h")
	a.save(answeringModule(1, "parley_handle", 1)) // it fails always
	redistest.Eventually(t, "the dead letter", func() bool { return a.counts("q")["dead_letter"] == 1.0 })
	redistest.Eventually(t, "the lines about it", func() bool { return len(a.told("attempt")) >= 3 && len(a.told("clock")) >= 3 })
	var steps []string
	for _, line := range a.told("clock") {
		steps = append(steps, strings.TrimSuffix(line["text"].(string), "m0s"))
	}
	if got := strings.Join(steps, " "); !strings.Contains(got, "h") || len(steps) != 3 {
		t.Errorf("the clock jumped by %s, want by about 5h, 1h and 2h", got)
	}
	if n := len(a.told("attempt")); n != 3 {
		t.Errorf("%d attempts, want 3", n)
	}
}

// TestDevClockWaitsForWorkers: a jump would expire the lock of a worker outside the process.
func TestDevClockWaitsForWorkers(t *testing.T) {
	t.Parallel()
	a := &author{cli: cli{t, "", redistest.Namespace(t)}}
	a.dev = a.start("dev", "--clock", "-f", writeFile(t, "workers.yaml", "queues: [{name: q}]\n"))
	a.dev.await(`"ready"`)
	a.redis = a.told("ready")[0]["redis"].(string)
	a.must("send", "q", "--body", "now")
	token := a.must("receive", "q", "--settle", "none").lines(t)[0]["lock_token"].(string)
	a.must("send", "q", "--body", "later", "--delay", "72h")
	a.must("send", "q", "--body", "soon", "--delay", "2s")
	redistest.Eventually(t, "two seconds to pass without a jump", func() bool { return a.counts("q")["ready"] != 0.0 })
	if jumps := a.told("clock"); len(jumps) > 0 {
		t.Fatalf("the clock jumped under a lock: %v", jumps)
	}
	a.must("settle", "q", token, "complete")
	redistest.Eventually(t, "the jump", func() bool { return len(a.told("clock")) == 1 })
}

func TestDevRefusals(t *testing.T) {
	t.Parallel()
	s := cli{t, "", redistest.Namespace(t)}
	file := writeFile(t, "none.yaml", "queues: []\n")
	s.refused(2, []string{"dev", "-f", file}, "has no plugins")
	s.refused(2, []string{"dev", "x", "-f", file}, "one argument too many")
	s.refused(2, []string{"dev", filepath.Dir(file)}, "contains no plugin", "parley plugin new NAME")
	odd := filepath.Join(t.TempDir(), "a*b")
	if err := errors.Join(os.Mkdir(odd, 0o700), os.WriteFile(filepath.Join(odd, "main.c"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	s.refused(2, []string{"dev", odd}, "is not a valid queue name")
	s.refused(2, []string{"dev", "-f", writeFile(t, "q.yaml", "plugins: [{name: p, source: p.wasm, queue: hoks}]\n")}, "hoks")
}
