//go:build sdks

package sdks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/spantext"
	"parley/tracing"
)

// loadCaller builds a folder and loads it with access to a mock API, whose URL it returns.
func loadCaller(t testing.TB, dir string, mock http.Handler, opts guest.Options) (*guest.Plugin, string) {
	t.Helper()
	api := httptest.NewServer(mock)
	t.Cleanup(api.Close)
	return loadCallerOf(t, dir, api.URL, opts), api.URL
}

func loadCallerOf(t testing.TB, dir, api string, opts guest.Options) *guest.Plugin {
	t.Helper()
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return loadBuiltCaller(t, wasm, api, opts)
}

// ampleTime is a limit for an attempt and for a start that no test reaches, even on a machine that is heavily loaded.
const ampleTime = 10 * time.Minute

func loadBuiltCaller(t testing.TB, wasm []byte, api string, opts guest.Options) *guest.Plugin {
	t.Helper()
	client := outbound.NewClient(outbound.Options{NoBreaker: true})
	t.Cleanup(client.Close)
	opts.HTTP, opts.Capabilities = client, append(opts.Capabilities, guest.ToHTTP+guest.Capability(api))
	if opts.Limits.Time == 0 {
		opts.Limits.Time = ampleTime
	}
	return load(t, wasm, opts)
}

// wantSent fails unless an attempt committed sends with these bodies, joined by |.
func wantSent(t testing.TB, r host.Result, want string) {
	t.Helper()
	var bodies []string
	for _, e := range r.Settlement.Effects {
		bodies = append(bodies, string(e.Message.Body))
	}
	if got := strings.Join(bodies, "|"); got != want {
		t.Errorf("sent %q, want %q; verdict %v, failure: %s %v; usage: %+v", got, want, r.Settlement.Verdict, r.Settlement.FailText, r.Logs, r.Usage)
	}
}

func webMock() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/moved", http.RedirectHandler("/echo", http.StatusTemporaryRedirect))
	mux.HandleFunc("/hang", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.Method, r.PostFormValue("a")) })
	mux.HandleFunc("/form", func(w http.ResponseWriter, r *http.Request) {
		if file, _, err := r.FormFile("file"); err == nil {
			_, _ = io.Copy(w, file)
		}
	})
	return mux
}

// stock answers a peek or a request for retained messages with bodies that repeat the question.
type stock struct{}

func (stock) Peek(_ context.Context, path string, from int64, limit int) (found []broker.Message, _ error) {
	for i := range int64(limit) {
		found = append(found, broker.Message{SequenceNumber: from + i, Status: broker.StatusReady, Body: []byte(path)})
	}
	return found, nil
}

func (stock) Retained(_ context.Context, handle string) (kept []model.RetainedMessage, _ error) {
	for _, status := range []int{0, 1, 3} {
		kept = append(kept, model.RetainedMessage{Message: broker.Message{Body: []byte(handle)}, RetainedStatus: status})
	}
	return kept, nil
}

// traced returns the spans of an attempt that rolled back, as text.
func traced(t *testing.T, r host.Result) string {
	t.Helper()
	printer := &spantext.TreePrinter{}
	telemetry, err := tracing.NewPipeline(t.Context(), tracing.PipelineOptions{Exporter: printer, SpansOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	span := telemetry.Observer().Attempt(&host.Attempt{Queue: "orders", Number: 1, Unit: r.Settlement.Unit, Start: instant})
	span.Ran(&r)
	span.Settled(host.Settled{Consequence: model.RolledBack, Start: instant, End: instant})
	var text strings.Builder
	err = telemetry.Shutdown(t.Context())
	for _, id := range printer.Traces(r.Settlement.Unit.Messages[0].MessageID) {
		err = errors.Join(err, printer.Print(&text, id))
	}
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestTypeScriptRuntime(t *testing.T) {
	t.Parallel()
	p, api := loadCaller(t, "testdata/typescript/runtime", webMock(), guest.Options{
		Limits:       guest.Limits{Time: 4 * time.Second, Memory: 32 << 20},
		Capabilities: []guest.Capability{guest.ToDatabase + "shop", guest.QueuePeek, guest.SecretOf + "TOKEN"},
		Secrets:      guest.NewSecrets(map[string]string{"TOKEN": "swordfish-42"}),
		Peeker:       stock{}, Retainer: stock{},
	})
	query := func(verb string, db model.SQL) host.Result {
		unit := &model.Unit{ID: 1, Messages: []broker.Message{plain(verb, "")}}
		return p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: db})
	}

	t.Run("each failure has its own reason", func(t *testing.T) {
		stoppedAt := map[string]string{"loop": "ask the operator to\n    at loop\n    at <anonymous> (handler.ts:", "memory": "at memory (handler.ts:34)", "hangs": "at hangs (handler.ts:"}
		for _, c := range []struct{ verb, reason, text string }{
			{"throws", model.ReasonHandlerError, "TypeError at handler.ts:16: no stock"},
			{"recursion", model.ReasonStackOverflow, "stack overflow"},
			{"rejection", model.ReasonHandlerError, "unhandled promise rejection: Error at handler.ts:20: forgotten"},
			{"stuck", model.ReasonHandlerError, "never settles"},
			{"loop", model.ReasonDeadlineExceeded, "4s"},
			{"memory", model.ReasonMemoryLimit, "32 MiB"},
			{"hangs", model.ReasonDeadlineExceeded, "4s"},
		} {
			result := run(t, p, plain(c.verb, api))
			if frame := stoppedAt[c.verb]; !strings.Contains(result.Trap, frame) {
				t.Errorf("%s: the stack is %q, want %q in it", c.verb, result.Trap, frame)
			}
			s := result.Settlement
			if s.Verdict != model.VerdictRollback || s.FailReason != c.reason || !strings.Contains(s.FailText, c.text) {
				t.Errorf("%s: got verdict %d, %q, %q, want a rollback with %q, %q", c.verb, s.Verdict, s.FailReason, s.FailText, c.reason, c.text)
			}
		}
		if logs := run(t, p, plain("throws", api)).Logs; len(logs) != 1 || !strings.Contains(logs[0].Text, "at throws (handler.ts:16)") {
			t.Errorf("logged %+v, want the stack trace", logs)
		}
	})
	t.Run("a kept unit cannot act in the next attempt", func(t *testing.T) {
		wantSent(t, run(t, p, plain("leave", api)), "left")
		wantSent(t, run(t, p, plain("afterwards", api)), "1 ERR_NO_UNIT")
	})
	t.Run("web globals", func(t *testing.T) {
		for verb, want := range map[string]string{
			"timers":  "[1,100,200]",
			"url":     "https://xn--bcher-kva.example/a/b?q=%C3%A9#xa=1+%26",
			"text":    "a€😀hi1",
			"crypto":  "5bdcc146bf60754e true,false a9993e364706816a true", // RFC 4231 and RFC 3174
			"request": "true PUTé 5",
			"form":    "content",
			"many":    "40",
			"abort":   "TimeoutError",
		} {
			wantSent(t, run(t, p, plain(verb, api)), want)
		}
	})
	t.Run("the SQL tag binds every value", func(t *testing.T) {
		wantSent(t, query("sql", echoDatabase{}), `{"a":"'; --","b":null,"c":"{\"1\",\"a\\\"\"}"}`)
	})
	t.Run("SQL types", func(t *testing.T) {
		db, err := postgres.OpenScratch(t.Context(), pgtest.Start(t).URL("postgres", "postgres"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close(t.Context())
		wantSent(t, query("types", db), "TypeError\nSqlError 22012")
	})
	t.Run("the span names the line of an exception", func(t *testing.T) {
		if spans, want := traced(t, run(t, p, plain("throws", api))), "TypeError at handler.ts:16: no stock"; !strings.Contains(spans, want) {
			t.Errorf("the spans lack %q:\n%s", want, spans)
		}
	})
	t.Run("secrets", func(t *testing.T) {
		wantSent(t, run(t, p, plain("secret", "")), "swordfish-42 ERR_DENIED")
		r := run(t, p, plain("leak", ""))
		if told := fmt.Sprint(r.Settlement.FailText, r.Logs); strings.Contains(told, "swordfish") || strings.Count(told, "rejected ***") != 2 {
			t.Errorf("the error and the log must redact the secret: %s", told)
		}
	})
	t.Run("publish", func(t *testing.T) {
		event := broker.Outgoing{
			Type: "//t", MessageID: "m", SessionID: "s", Delay: time.Second, TTL: 2 * time.Second, Body: []byte(`{"n":1}`),
			Properties: map[string]string{"qty": "9", "by": "é"}, PropertyTypes: map[string]broker.PropertyType{"qty": broker.PropertyInteger},
		}
		event.Subject = "order"
		want(t, run(t, p, plain("publish", "")),
			model.Effect{Kind: model.EffectSendTo, Queue: "news", Message: event},
			model.Effect{Kind: model.EffectSendTo, Queue: "own", Message: broker.Outgoing{Body: []byte("published")}})
	})
	t.Run("peeked and retained messages", func(t *testing.T) {
		wantSent(t, run(t, p, said("peek", nil)), "stock 7 ready stock,stock 8 ready stock,received c-1,waiting c-1,sent c-1,ERR_INDEX")
	})
	t.Run("instances have their own seed and time origin", func(t *testing.T) {
		seen := map[float64]bool{}
		for range 3 {
			p.CloseIdle(0)
			var random, age float64
			start := time.Now()
			r := run(t, p, plain("instance", ""))
			if _, err := fmt.Sscan(string(r.Settlement.Effects[0].Message.Body), &random, &age); err != nil || seen[random] || age < 0 || age > 1000*time.Since(start).Seconds() {
				t.Errorf("Math.random gave %v after %v, and performance.now %v: %v", random, seen, age, err)
			}
			seen[random] = true
		}
	})
}

func TestTypeScriptBuild(t *testing.T) {
	t.Parallel()
	compile := func(dependency string) ([]byte, error) {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"handler.js":                     `import { x } from "lib"; export default () => x();`,
			"node_modules/lib/package.json":  `{"exports": {"node": "./missing.js", "worker": "./for-worker.js"}}`,
			"node_modules/lib/for-worker.js": dependency,
		} {
			to := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return pluginbuild.Compile(t.Context(), dir)
	}
	first, err := compile("exports.x = 1;")
	if err != nil {
		t.Fatal(err)
	}
	if second, err := compile("exports.x = 1;"); err != nil || !bytes.Equal(first, second) {
		t.Errorf("the same source in another folder gave another module, or the error %v", err)
	}

	// A missing Node module throws on use if a package imports it, and fails the build if the plugin itself does.
	const importsNet = `export { connect as x } from "node:net";`
	stubbed, err := compile(importsNet)
	if err != nil {
		t.Fatal(err)
	}
	const thrown = "net.connect, which node_modules/lib/for-worker.js calls, is not supported"
	if got := run(t, load(t, stubbed, guest.Options{}), plain("", "")).Settlement.FailText; !strings.Contains(got, thrown) {
		t.Errorf("got %q, want %q", got, thrown)
	}
	const want = `handler.js:1:30: imports the Node module "node:net"`
	if _, err := compileScript(t, map[string]string{"handler.js": importsNet}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestTypeScriptHasNodeModulesBesideAWorkflowThatRaces(t *testing.T) {
	t.Parallel()
	module, err := compileScript(t, map[string]string{"handler.js": `
		import { workflow } from "parley";
		import { createHash } from "node:crypto";
		globalThis.racing = () => workflow((w) => Promise.race([w.signal("a"), w.signal("b")]));
		export default () => { throw new Error(createHash("md5").update("a").digest("hex")); };`})
	if err != nil {
		t.Fatal(err)
	}
	const want = "0cc175b9c0f1b6a831c399e269772661"
	if got := run(t, load(t, module, guest.Options{}), plain("", "")).Settlement.FailText; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// withPackages returns a copy of a plugin's folder in which the packages of its lock file are installed.
func withPackages(t testing.TB, source string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}
	npm := exec.CommandContext(t.Context(), "npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund")
	npm.Dir = dir
	if output, err := npm.CombinedOutput(); err != nil {
		t.Fatalf("npm ci: %v\n%s", err, output)
	}
	return dir
}

// TestTypeScriptPackages: unmodified zod, date-fns, stripe and openai work in a plugin.
func TestTypeScriptPackages(t *testing.T) {
	t.Parallel()
	dir := withPackages(t, "testdata/packages")
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/customers", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"id": "cus_%d", "name": %q}`, len(r.Header.Get("Idempotency-Key")), r.PostFormValue("name"))
	})
	mux.HandleFunc("POST /v1/chat/completions", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"choices": [{"message": {"content": %q}}]}`, r.Header.Get("Authorization"))
	})
	p, api := loadCaller(t, dir, mux, guest.Options{})
	wantSent(t, run(t, p, plain("", fmt.Sprintf(`{"api": %q, "day": "2026-03-06"}`, api))), "Monday, 9 March 2026|cus_36 Ada Ö|Bearer mock")
	if text := run(t, p, plain("", `{"api": 7}`)).Settlement.FailText; !strings.Contains(text, "ZodError") {
		t.Errorf("an invalid order failed with %q", text)
	}
}
