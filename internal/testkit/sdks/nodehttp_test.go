//go:build sdks

package sdks

import (
	"compress/gzip"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
)

// getter sends the body of the URL in its message, or the code of the error.
const getter = `import https from "node:https"; import { text } from "node:stream/consumers";
	const get = (url) => new Promise((resolve, reject) => https.get(url, resolve).on("error", reject)).then(text);
	export default async (message, unit) => unit.send("own", await get(message.text()).catch((error) => error.code));`

// startTLS returns the URL of a server whose certificate is in roots.
func startTLS(t *testing.T, roots *x509.CertPool, address string, expires time.Time) string {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.ParseIP(address)}, NotAfter: expires}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, _ := x509.ParseCertificate(der)
	roots.AddCert(certificate)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "Grüße") }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

func TestTypeScriptNodeHTTPSVerifiesTheServer(t *testing.T) {
	t.Parallel()
	roots, tomorrow := x509.NewCertPool(), time.Now().Add(24*time.Hour)
	results := map[string]string{
		startTLS(t, roots, "127.0.0.1", tomorrow):                   "Grüße",
		startTLS(t, roots, "127.0.0.1", time.Now().Add(-time.Hour)): "CERT_HAS_EXPIRED",
		startTLS(t, roots, "127.0.0.2", tomorrow):                   "ERR_TLS_CERT_ALTNAME_INVALID",
		"https://absent.test":                                       "ENOTFOUND",
		"https://unanswered.test":                                   "EAI_AGAIN",
	}
	resolve := func(_ context.Context, name string) ([]netip.Addr, error) {
		return nil, &net.DNSError{Name: name, Err: map[string]string{"absent.test": "no such host", "unanswered.test": "server misbehaving"}[name]}
	}
	opts := guest.Options{HTTP: outbound.NewClient(outbound.Options{NoBreaker: true, Network: &outbound.Network{RootCAs: roots, Resolve: resolve}})}
	t.Cleanup(opts.HTTP.Close)
	for url := range results {
		opts.Capabilities = append(opts.Capabilities, guest.ToHTTP+guest.Capability(url))
	}
	wasm, err := compileScript(t, map[string]string{"handler.js": getter})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, opts)
	for url, want := range results {
		wantSent(t, run(t, p, plain("", url)), want)
	}
}

func TestTypeScriptNodeHTTPGetsTheMocksOfTestCases(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{
		"handler.js": `import https from "node:https"; import { once } from "node:events"; import { text } from "node:stream/consumers";
			export default async (message, unit) => {
				const request = https.request("https://api.test/orders", { method: "POST", headers: message.json() });
				if (request.hasHeader("expect")) await once(request, "continue");
				const [response] = await once(request.end("order"), "response");
				unit.send("own", response.statusCode + " " + response.headers.location + " " + await text(response));
			};`,
		"cases/orders.yaml": `
capabilities: ["http:https://api.test", "queue:own"]
cases:
  - name: answered
    steps:
      - messages: [{body: '{"X-Shop": "a"}'}]
        http: [{method: POST, url: "https://api.test/orders", headers: {X-Shop: a}, body: order, respond: {status: 201, headers: {Location: /7}, body: made}}]
        want: {effects: [{effect: queue_send, queue: own, body: 201 /7 made}]}
      - messages: [{body: '{"Expect": "100-continue"}'}]
        http: [{method: POST, url: "https://api.test/orders", respond: {status: 201, headers: {Location: /8}, body: made}}]
        want: {effects: [{effect: queue_send, queue: own, body: 201 /8 made}]}
  - name: unreachable
    steps:
      - messages: [{body: "{}"}]
        http: [{method: POST, url: "https://api.test/orders", respond: {error: unreachable}}]
        want: {outcome: postponed}
  - name: unlisted
    steps:
      - messages: [{body: "{}"}]
        want: {outcome: postponed}
`,
	})
	binary, err := compiled.Parley(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	output, _ := exec.CommandContext(t.Context(), binary, "plugin", "test", dir).CombinedOutput()
	for _, want := range []string{"ok    answered", "ok    unreachable", "FAIL  unlisted"} {
		if !strings.Contains(string(output), want) {
			t.Errorf("no %q in:\n%s", want, output)
		}
	}
}

func TestTypeScriptWaitsAsLongAsItsOwnTimeout(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{"handler.js": `import http from "node:http"; import { once } from "node:events";
		export default async (message, unit) => {
			const url = message.text(), status = async (request) => (await once(request, "response"))[0].resume().statusCode;
			const late = http.get(url);
			setTimeout(() => late.setTimeout(60000), 50);
			const signal = AbortSignal.any([new AbortController().signal, AbortSignal.timeout(60000)]);
			const calls = [status(http.get(url, { timeout: 60000 })), status(late), status(http.get(url, { signal })), fetch(url, { signal }).then((r) => r.status)];
			unit.send("own", (await Promise.all([...calls, status(http.get(url))].map((call) => call.catch((error) => error.code + error.message.split(";").pop())))).join());
		};`})
	slow := func(_ http.ResponseWriter, r *http.Request) { answerLate(r, outbound.DefaultLimits.Time+2*time.Second) }
	p, api := loadCaller(t, dir, http.HandlerFunc(slow), guest.Options{})
	wantSent(t, run(t, p, plain("", api)), "200,200,200,200,ETIMEDOUT to wait longer at the first try, whatever the client's own timeout, set limits.http_time")
}

func TestTypeScriptNodeHTTPDecompressesAsTheBodyArrives(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{"handler.js": `import http from "node:http"; import { once } from "node:events"; import { createGunzip } from "node:zlib";
		export default async (message, unit) => {
			const [response] = await once(http.get(message.text(), { headers: { "Accept-Encoding": "gzip" } }), "response");
			let length = 0;
			for await (const chunk of response.pipe(createGunzip())) {
				length += chunk.length;
				if (message.type === "first") break;
				await new Promise(setImmediate);
			}
			unit.send("own", String(length));
		};`})
	mux := http.NewServeMux()
	mux.HandleFunc("/gzip", writeStream)
	mux.HandleFunc("/zeros", func(w http.ResponseWriter, _ *http.Request) {
		compressor := gzip.NewWriter(w)
		_, _ = compressor.Write(make([]byte, 48<<20))
		_ = compressor.Close()
	})
	p, api := loadCaller(t, dir, mux, guest.Options{Limits: guest.Limits{Memory: 24 << 20}})
	wantSent(t, run(t, p, plain("first", api+"/gzip")), "5") // this body never ends
	wantSent(t, run(t, p, plain("all", api+"/zeros")), fmt.Sprint(48<<20))
}

func TestTypeScriptNamesTheCallsThatFailedBeforeAPackageThrew(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{
		"node_modules/client/index.js": `export default async (url) => { if (!(await fetch(url)).ok) throw new Error("rejected"); };`,
		"handler.js": `import call from "client";
			export default async (message) => {
				if (message.type === "own") await fetch(message.text()).then(() => { throw new Error("mine"); });
				await call(message.text());
			};`,
	})
	reject := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }
	p, api := loadCaller(t, dir, http.HandlerFunc(reject), guest.Options{})
	for kind, want := range map[string]string{
		"own":     "Error at handler.js:3: mine",
		"package": "Error at node_modules/client/index.js:1: rejected; failed HTTP calls: GET " + api + " (401)",
	} {
		if got := run(t, p, plain(kind, api+"/token?key=token")).Settlement.FailText; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTypeScriptAgentForgetsTheCallsOfEarlierAttempts(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{"handler.js": `import http from "node:http"; import { once } from "node:events";
		const agent = new http.Agent({ maxSockets: 1 });
		let attempts = 0;
		export default async (message, unit) => {
			await once(http.get(message.text(), { agent }), "response");
			unit.send("own", String(++attempts));
		};`})
	p, api := loadCaller(t, dir, http.HandlerFunc(writeStream), guest.Options{})
	for attempt := range 2 {
		wantSent(t, run(t, p, plain("", api+"/endless")), fmt.Sprint(attempt+1))
	}
}

func TestTypeScriptQueuedRequestKeepsItsScope(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{"handler.js": `import http from "node:http"; import { AsyncLocalStorage } from "node:async_hooks";
		const agent = new http.Agent({ maxSockets: 1 }), storage = new AsyncLocalStorage();
		const storeInCallback = (url) => new Promise((resolve) => http.get(url, { agent }, () => resolve(storage.getStore())));
		export default async (message, unit) => unit.send("own", String(await Promise.all([1, 2, 3].map((n) => storage.run(n, storeInCallback, message.text())))));`})
	p, api := loadCaller(t, dir, http.NotFoundHandler(), guest.Options{})
	wantSent(t, run(t, p, plain("", api)), "1,2,3")
}

func TestTypeScriptKnowsItsMemoryLimit(t *testing.T) {
	t.Parallel()
	wasm, err := pluginbuild.Compile(t.Context(), writeScript(t, map[string]string{"handler.js": `import { freemem, totalmem } from "node:os";
		const total = totalmem();
		export default (_, unit) => unit.send("own", [total >> 20, freemem() > total / 2 && freemem() < total].join());`}))
	if err != nil {
		t.Fatal(err)
	}
	wantSent(t, run(t, load(t, wasm, guest.Options{Limits: guest.Limits{Memory: 48 << 20}}), plain("", "")), "48,true")
}
