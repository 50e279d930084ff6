//go:build clients

package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"parley/internal/testkit/redistest"
)

const pythonTools = "/opt/pyclient/bin/" // from .ci/tools

type object = map[string]any

// line is what a driver prints: the reply to an order, or an event. In bodies and properties, {"$bytes": BASE64} stands for bytes, and
// {"$int": DIGITS} for an integer that a float cannot hold.
type line struct {
	Reply          int    // the number of the order
	Code           string // of its error; Rejected for a TypeError or ValueError
	IdempotencyKey string `json:"idempotency_key"`

	Queue      string
	Event      string // a handler has started, finished or was interrupted; a worker's error; a job's state
	ID         string
	SessionID  string `json:"session_id"`
	TraceID    string `json:"trace_id"`
	SpanID     string `json:"span_id"`
	Attempt    int
	Status     string
	Properties object

	Body any
}

// driver is a process that takes orders. Each is a call of the client: op names it, and its options have snake_case names and milliseconds.
//
// Its handler returns the body, after what the message's properties say: do is throw, crash, dead-letter, postpone (twice), block, progress, bad-result or
// large-result, and ms is how long it takes when the driver first sees the message. The order work may have a default ms.
type driver struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	exited chan struct{}

	mu     sync.Mutex
	orders int
	output *os.File
	unread []byte // the start of a line that is still being written
	lines  []line
}

func startDriver(t *testing.T, folder string, command []string) *driver {
	t.Helper()
	d := &driver{cmd: exec.Command(command[0], command[1:]...), exited: make(chan struct{})}
	d.cmd.Dir, d.cmd.Stderr = folder, os.Stderr
	var err error
	d.input, err = d.cmd.StdinPipe()
	must(t, err)
	// With a pipe, its reader could be behind when a test has seen a handler's outcome at the host, and counts the events.
	stdout, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	must(t, err)
	defer stdout.Close()
	d.cmd.Stdout = stdout
	d.output, err = os.Open(stdout.Name())
	must(t, err)
	t.Cleanup(func() { _ = d.output.Close() })
	must(t, d.cmd.Start())
	go func() {
		defer close(d.exited)
		_ = d.cmd.Wait()
	}()
	t.Cleanup(d.kill)
	return d
}

func (d *driver) kill() {
	_ = d.cmd.Process.Kill()
	<-d.exited
}

// order returns the function that waits for the reply.
func (d *driver) order(t *testing.T, order object) func() line {
	t.Helper()
	d.mu.Lock()
	d.orders++
	number := d.orders
	d.mu.Unlock()
	order["number"] = number
	must(t, json.NewEncoder(d.input).Encode(order))
	return func() line {
		t.Helper()
		return d.await(t, 1, "the reply to "+text(order["op"]), func(l line) bool { return l.Reply == number })[0]
	}
}

// printed selects from all lines that the driver has printed before the call.
func (d *driver) printed(t *testing.T, matches func(line) bool) []line {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	added, err := io.ReadAll(d.output)
	must(t, err)
	d.unread = append(d.unread, added...)
	for {
		encoded, rest, isWhole := bytes.Cut(d.unread, []byte("\n"))
		if !isWhole {
			break
		}
		var l line
		if err := json.Unmarshal(encoded, &l); err != nil {
			t.Fatalf("the driver printed %.300q: %v", encoded, err)
		}
		d.lines, d.unread = append(d.lines, l), rest
	}
	return slices.DeleteFunc(slices.Clone(d.lines), func(l line) bool { return !matches(l) })
}

func (d *driver) await(t *testing.T, n int, what string, matches func(line) bool) []line {
	t.Helper()
	defer func() {
		if t.Failed() && len(d.printed(t, matches)) < n {
			t.Logf("errors so far: %.3000s", text(d.printed(t, func(l line) bool { return l.Event == "error" || l.Code != "" })))
		}
	}()
	redistest.Eventually(t, what, func() bool { return len(d.printed(t, matches)) >= n })
	return d.printed(t, matches)
}

// text returns a string as it is, and anything else as JSON with sorted names.
func text(v any) string {
	if s, ok := v.(string); ok {
		return s
	}
	encoded, _ := json.Marshal(v)
	return string(encoded)
}

func run(t testing.TB, folder string, env []string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = folder, append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
}

// packages has the built files by name, since a build takes seconds.
var packages = struct {
	sync.Mutex
	files map[string]string
}{files: map[string]string{}}

func writePackages(t *testing.T, folder, source string) {
	t.Helper()
	packages.Lock()
	defer packages.Unlock()
	if len(packages.files) == 0 {
		run(t, folder, nil, source+"/dist", ".")
		built, err := os.ReadDir(folder)
		must(t, err)
		for _, file := range built {
			packages.files[file.Name()] = read(t, filepath.Join(folder, file.Name()))
		}
	}
	for name, content := range packages.files {
		must(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
	}
}

// install puts both packages in an empty folder beside the drivers and what those import.
func install(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	source, err := filepath.Abs(root + "clients")
	must(t, err)
	writePackages(t, folder, source)
	run(t, folder, []string{"SOURCE=" + source}, "sh", "-ec", `
		echo '{"type": "module"}' > package.json
		npm install --offline --no-audit --no-fund ./parley-client-*.tgz
		for name in pg esbuild fast-check @opentelemetry; do ln -s "$SOURCE/node/node_modules/$name" node_modules; done
		`+pythonTools+`pip install --quiet --no-index --no-deps --target . parley_client-*.whl
		cp "$SOURCE"/node/test/build/*.js "$SOURCE"/python/tests/*.py .`)
	return folder
}
