//go:build sdks

package hosttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"parley"
	"parley/broker"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
)

// Why a runtime cannot meet a row. Rust, Zig and AssemblyScript have the bindings of C. The clients' own tests have the rows of Node and Python
// workers that apply: JSON bodies and unknown options.
const (
	noConcurrency = "the SDK has no concurrency"
	noDecoder     = "the SDK has no JSON decoder"
	compileError  = "an unknown option does not compile"
	sharedProcess = "its goroutines and variables are those of the program; a late send gets ErrAttemptDone"
	plainFields   = "a BatchFunc reads fields, which the host cannot see; any other handler is called for each message"
)

var onlyPromises = map[string]string{"c": noConcurrency, "native": sharedProcess, "go": "it has only time.Sleep, which unawaitedSleeps covers"}

var carelessHandlers = []struct {
	handler, queue string
	ids            string // of the messages
	session, body  string
	sent           string // the ids that arrive in the queue out
	failure        string // the error of the dead letter
	cannot         map[string]string
}{
	{handler: "unawaitedCalls", sent: "a1 a2 a3", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess}},
	{handler: "unawaitedSleeps", sent: "a1 a2 a3", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess}},
	{handler: "timers", sent: "a1 a2 a3", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess, "go": "time.AfterFunc has no goroutine until it fires"}},
	{handler: "packageSleep", sent: "a1 a2", cannot: onlyPromises},
	{handler: "indirectSleeps", sent: "a1 a2", cannot: onlyPromises},
	{handler: "sleepWithoutUnit", failure: "status 500", cannot: onlyPromises},
	{handler: "swapsGoroutines", ids: "a b d", session: "s", sent: "a b d", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess, "typescript": "it has no goroutines"}},
	{handler: "unawaitedFailure", failure: "status 500", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess, "go": "a goroutine returns no error"}},
	{handler: "lostRace", sent: "a", cannot: map[string]string{"c": noConcurrency, "native": sharedProcess}},
	{handler: "idleTask", sent: "a", cannot: map[string]string{"c": noConcurrency}},
	{handler: "stopsEarly", queue: "batches", ids: "a b c d e", sent: "a b c d e", cannot: map[string]string{"native": plainFields}},
	{handler: "stopsEarly", queue: "sessions", ids: "a b c d e", session: "s", sent: "a b c d e", cannot: map[string]string{"native": plainFields}},
	{handler: "leftovers", sent: "a", cannot: map[string]string{"native": sharedProcess}},
	{handler: "selfRetry", queue: "once", sent: "a"},
	{handler: "unknownOption", failure: "no option scheduledTime; use delay", cannot: map[string]string{"c": compileError, "go": compileError, "native": compileError}},
	{handler: "json", body: "{\"name\": \"caf\xe9\"}", failure: "not in UTF-8", cannot: map[string]string{"c": noDecoder}},
	{handler: "json", body: "\uFEFF{\"name\": \"é\"}", sent: "aé", cannot: map[string]string{"c": noDecoder}},
}

func carelessNative(_ context.Context, m *parley.Message) error {
	var body struct{ Name string }
	switch {
	case m.Type == "selfRetry" && len(m.Body) == 0:
		return m.Send("once", broker.Outgoing{MessageID: m.MessageID, Type: m.Type, Body: []byte("copy")})
	case m.Type == "json":
		if err := m.JSON(&body); err != nil {
			return err
		}
	}
	return m.Send("out", broker.Outgoing{MessageID: m.MessageID + body.Name})
}

func language(runtime string) string { return strings.Replace(runtime, "spans", "typescript", 1) }

func carelessScripts(call string) fstest.MapFS {
	return fstest.MapFS{
		"within.js": {Data: []byte("export const within = (unit, run) => " + call)},
		"node_modules/delay/index.js": {Data: []byte(`export const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export async function poll(task) { for (;;) task(await delay(5)); }`)},
	}
}

func carelessModule(t *testing.T, runtime string) string {
	source := t.TempDir()
	header, err := os.ReadFile("../../../sdk/c/parley.h")
	added := map[string]fstest.MapFS{
		"c":          {"parley.h": {Data: header}},
		"typescript": carelessScripts("run()"),
		"spans":      carelessScripts(`unit.span("handle", run)`), // the build rewrites the awaits of such a plugin
	}
	if err := errors.Join(err, os.CopyFS(source, os.DirFS("testdata/careless/"+language(runtime))), os.CopyFS(source, added[runtime])); err != nil {
		t.Fatal(err)
	}
	wasm, err := pluginbuild.Compile(t.Context(), source)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "careless.wasm")
	if err := os.WriteFile(file, wasm, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func carelessAPI(t *testing.T) string {
	var wasUnavailable atomic.Bool
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/hang":
			<-r.Context().Done()
		case r.URL.Path == "/broken":
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/unavailable-once" && !wasUnavailable.Swap(true):
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, "ok")
	}))
	t.Cleanup(api.Close)
	return api.URL
}

func (x *rig) hostCareless(t *testing.T, runtime, api string) {
	x.config = fmt.Sprintf(`host: {cache: %q}
queues:
  - {name: out}
  - {name: once, requires_duplicate_detection: on, max_delivery_count: 1}
  - {name: plain, max_delivery_count: 1}
  - {name: batches, max_delivery_count: 1, retry: {initial: 1ms}}
  - {name: sessions, max_delivery_count: 1, retry: {initial: 1ms}}
`, compiled.Dir())
	if runtime != "native" {
		x.config += "plugins:\n"
		module := carelessModule(t, runtime)
		for queue, keys := range map[string]string{"once": "", "plain": "", "batches": "top: 5, batch_wait: 1s", "sessions": "top: 5"} {
			const plugin = "  - {name: %s, queue: %[1]s, source: %q, capabilities: [clock, random, queue:out, queue:once, %q], %s}\n"
			x.config += fmt.Sprintf(plugin, queue, module, "http:"+api, keys)
		}
		x.host()
		return
	}
	s := parley.NewServer(x.client, parley.ServerOptions{Logger: slog.New(slog.NewTextHandler(x, nil)), Config: x.config})
	s.HandleFunc("once", carelessNative)
	s.HandleFunc("plain", carelessNative)
	x.check(s.Start(x.ctx))
	x.Cleanup(func() { _ = s.Shutdown(x.ctx) })
}

// TestCarelessHandlers: each message is fully handled, or fails where an operator sees it.
func TestCarelessHandlers(t *testing.T) {
	for _, runtime := range []string{"typescript", "spans", "go", "c", "native"} {
		t.Run(runtime, func(t *testing.T) {
			api := carelessAPI(t)
			x := newRig(t)
			x.hostCareless(t, runtime, api)
			for _, row := range carelessHandlers {
				if row.cannot[language(runtime)] != "" {
					continue
				}
				queue, ids := cmp.Or(row.queue, "plain"), strings.Fields(cmp.Or(row.ids, "a"))
				var messages []broker.Outgoing
				for _, id := range ids {
					messages = append(messages, broker.Outgoing{
						MessageID: id, Type: row.handler, SessionID: row.session, Body: []byte(row.body), Properties: map[string]string{"api": api},
					})
				}
				_, err := x.Send(x.ctx, queue, messages...)
				x.check(err)
				x.eventually(row.handler+" to be settled", func() bool {
					q, err := x.Queue(x.ctx, queue)
					return err == nil && q.Counts.Ready+q.Counts.Locked+q.Counts.Retrying+q.Counts.Scheduled == 0
				})
				x.equal(row.handler+" in "+queue, strings.Join(slices.Sorted(slices.Values(x.sent())), " "), row.sent)
				dead, err := x.Peek(x.ctx, broker.FormatDeadLetterPath(queue), 0, 10)
				x.check(err)
				if (len(dead) > 0) != (row.failure != "") || len(dead) > 0 && !strings.Contains(dead[0].Dead.LastError, row.failure) {
					t.Errorf("%s in %s: want the failure %q, got %d dead letters", row.handler, queue, row.failure, len(dead))
				}
				for _, path := range []string{"out", broker.FormatDeadLetterPath(queue)} {
					_, err = x.Purge(x.ctx, path)
					x.check(err)
				}
			}
		})
	}
}
