//go:build sdks

package sdks

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
)

// runNode returns what a script prints.
func runNode(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	var complaints strings.Builder
	node := exec.CommandContext(t.Context(), "node", args...)
	node.Dir, node.Env, node.Stderr = dir, append(os.Environ(), "TZ=UTC", "TMPDIR="+t.TempDir()), &complaints
	output, err := node.Output()
	if err != nil {
		t.Fatalf("node %s: %v\n%s", args[0], err, &complaints)
	}
	return output
}

func putFile(t *testing.T, dir, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ordinaryMock answers the calls of testdata/vendors/objects/ordinary.js.
func ordinaryMock() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/shop/", awsMock(new(atomic.Int32)))
	mux.Handle("/form", webMock())
	mux.Handle("/hang", webMock())
	mux.Handle("/moved", http.RedirectHandler("/packed", http.StatusFound))
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode([]string{r.Method, r.URL.RawQuery, r.Header.Get("Content-Type"), r.Header.Get("Authorization"), string(body)})
	})
	mux.HandleFunc("/packed", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		packed := gzip.NewWriter(w)
		_, _ = io.WriteString(packed, "Grüße")
		_ = packed.Close()
	})
	// JSON.parse, which axios tries on every text, copies the first word. So one long word takes the most memory.
	mux.HandleFunc("/large", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(bytes.Repeat([]byte("x"), 13<<20)) })
	var calls sync.Map
	mux.HandleFunc("/failing/{how}/{name}", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		count, _ := calls.LoadOrStore(r.PathValue("name"), new(atomic.Int32))
		count.(*atomic.Int32).Add(1)
		switch r.PathValue("how") {
		case "reset":
			panic(http.ErrAbortHandler)
		case "hang":
			<-r.Context().Done()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	mux.HandleFunc("/calls/{name}", func(w http.ResponseWriter, r *http.Request) {
		if count, ok := calls.LoadAndDelete(r.PathValue("name")); ok {
			_, _ = fmt.Fprint(w, count.(*atomic.Int32).Load())
		}
	})
	return mux
}

// TestTypeScriptOrdinaryClients has one plugin for all cases, because it takes seconds to build.
func TestTypeScriptOrdinaryClients(t *testing.T) {
	t.Parallel()
	dir, api := withPackages(t, "testdata/vendors/objects"), httptest.NewServer(ordinaryMock())
	t.Cleanup(api.Close)
	var onNode map[string]string
	const printResults = `import { uses } from "./ordinary.js";
		const results = {};
		setTimeout(() => { throw new Error("stuck after " + Object.keys(results).at(-1)) }, 120_000);
		for (const [name, use] of Object.entries(uses)) results[name] = JSON.stringify(await use(process.argv[1]));
		process.stdout.write(JSON.stringify(results), () => process.exit()); // idle connections would keep it running`
	if err := json.Unmarshal(runNode(t, dir, "--no-warnings", "--input-type=module", "-e", `process.env.NO_PROXY = "*";`+printResults, api.URL), &onNode); err != nil || len(onNode) < 20 {
		t.Fatalf("Node gave %d results: %v", len(onNode), err)
	}
	const handler = `import { retries, uses } from "./ordinary.js";
		export default async (message, unit) => unit.send("own", JSON.stringify(await { ...uses, ...retries }[message.type](message.text())));`
	putFile(t, dir, "handler.ts", []byte(handler+searchedTexts))
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	p := loadBuiltCaller(t, wasm, api.URL, guest.Options{Limits: guest.Limits{Memory: 64 << 20}})
	for verb, want := range onNode {
		t.Run(verb, func(t *testing.T) {
			t.Log(want)
			if strings.HasSuffix(verb, "Large") {
				p.CloseIdle(0) // what fits must not depend on the order of the cases
			}
			wantSent(t, run(t, p, plain(verb, api.URL)), want)
		})
	}
	impatient := loadBuiltCaller(t, wasm, api.URL, guest.Options{Limits: guest.Limits{HTTP: outbound.Limits{Time: 3 * time.Second}}})
	for verb, want := range map[string]string{
		"postReset": "ECONNRESET 1", "postUnanswered": "ETIMEDOUT 1", "postRequestTimeout": "TimeoutError 1", "postRejected": "503 3", "putReset": "ECONNRESET 3",
		"postWithMaxAttempts": "ECONNRESET 3", "postWithStrategy": "ECONNRESET 2",
	} {
		t.Run(verb, func(t *testing.T) { wantSent(t, run(t, impatient, plain(verb, api.URL)), `"`+want+`"`) })
	}
}
