//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
)

func TestModulesOfTheReleaseExportTheirTelemetry(t *testing.T) {
	eachOf(t, since(seventh), func(t *testing.T, release *build) {
		t.Run("go", func(t *testing.T) {
			_, now := pair(t, release)
			now.wantTelemetry(need(t, release.testdataPlugin("telemetry")), release.codeCache(t))
		})
		t.Run("typescript", func(t *testing.T) {
			old, now := pair(t, release)
			const api = "node_modules/@opentelemetry/api"
			dir := t.TempDir()
			check(t, os.CopyFS(filepath.Join(dir, api), os.DirFS(filepath.Join("../clients/node", api)))) // make test-compat installs it
			check(t, os.WriteFile(filepath.Join(dir, "handler.ts"), readFile(t, "testdata/telemetry/handler.ts"), 0o600))
			check(t, os.WriteFile(filepath.Join(dir, "plugin.yaml"), []byte("name: shop\n"), 0o600))
			old.run("plugin build --out", dir+".wasm", dir)
			now.wantTelemetry(dir+".wasm", release.codeCache(t))
		})
	})
}

// wantTelemetry runs a module of testdata/telemetry once.
func (c cli) wantTelemetry(module, cache string) {
	var (
		mu    sync.Mutex // guards spans
		spans []byte     // in protobuf, which has strings as they are
	)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && r.URL.Path == "/v1/traces" {
			mu.Lock()
			defer mu.Unlock()
			spans = append(spans, body...)
		}
	}))
	defer collector.Close()
	address := freeAddress(c.t)
	defer c.serve(fmt.Sprintf(`host: {cache: %q, telemetry: {otlp: %q, prometheus: %q}}
queues: [{name: in}, {name: out}]
plugins: [{name: shop, source: %q, queue: in}]`, cache, collector.URL, address, module))()
	c.run("send in --body x")
	c.want("receive out --wait 2m", "body", "charged")
	for _, series := range []string{`orders_paid_total\{.*plan="gold".*\} 2`, `orders_items_bucket\{.*le="3"\} 0`, `orders_items_bucket\{.*le="7"\} 1`} {
		line := regexp.MustCompile("(?m)^" + series + "$")
		eventually(c.t, "the series "+series, func() bool { return line.MatchString(scrape(c.t, address)) })
	}
	for _, text := range []string{"charge the card", "Ada Lovelace", "card accepted"} {
		eventually(c.t, "a span with "+text, func() bool {
			mu.Lock()
			defer mu.Unlock()
			return bytes.Contains(spans, []byte(text))
		})
	}
}

func scrape(t *testing.T, address string) string {
	response, err := http.Get("http://" + address + "/metrics")
	check(t, err)
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	check(t, err)
	return string(page)
}
