//go:build sdks

package sdks

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
)

func TestTypeScriptNodeHTTPCallsThroughTheHost(t *testing.T) {
	t.Parallel()
	closed, untrusted := httptest.NewServer(nil), httptest.NewUnstartedServer(nil)
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	t.Cleanup(untrusted.Close)
	ungranted := httptest.NewServer(nil)
	t.Cleanup(ungranted.Close)
	dir := writeScript(t, map[string]string{
		"handler.js": `import http from "node:http"; import https from "node:https"; import Tunnel from "tunnel";
			export default async (message, unit) => {
				const [url, { agent, ...options }] = message.json();
				const client = url.startsWith("https") ? https : http;
				if (agent) options.agent = agent === "tunnel" ? new Tunnel() : new client.Agent(agent);
				const call = () => new Promise((resolve, reject) => client.get(url, options, resolve).on("error", reject)).then((response) => response.toArray());
				await unit.span("outer", call).catch((error) => { throw new Error((typeof error.code === "string" ? error.code : error.name) + " " + error.message) });
			};`,
		"node_modules/tunnel/index.js": `module.exports = class extends require("http").Agent { createConnection() { return require("net").connect() } };`,
	})
	p, api := loadCaller(t, dir, http.HandlerFunc(differentialMock), guest.Options{
		Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(closed.URL), guest.ToHTTP + guest.Capability(untrusted.URL)},
		Limits:       guest.Limits{HTTP: outbound.Limits{Time: 2 * time.Second, Response: 1 << 20}},
	})
	closed.Close()
	const postponed, failed = model.ReasonRemoteUnavailable, model.ReasonHandlerError
	for _, c := range []struct{ url, options, reason, text string }{
		{closed.URL, "{}", postponed, "ECONNREFUSED"},
		{untrusted.URL, "{}", postponed, "UNABLE_TO_VERIFY_LEAF_SIGNATURE"},
		{api + "/hang", "{}", postponed, "ETIMEDOUT"},
		{api + "/stream/broken", "{}", postponed, "ECONNRESET GET " + api + ": the response was cut short"},
		{api + "/silent", `{"method": "PUT", "headers": {"expect": "100-continue"}}`, postponed, "ETIMEDOUT"},
		{api + "/stream/huge", "{}", failed, "limits.http_response"},
		{ungranted.URL, "{}", model.ReasonCapabilityDenied, "http:" + ungranted.URL},
		{untrusted.URL, `{"cert": "pem", "key": "pem"}`, failed, "NotSupportedError The option cert"},
		{untrusted.URL, `{"agent": {"ca": "pem"}}`, failed, "host.outbound.ca"},
		{untrusted.URL, `{"rejectUnauthorized": false}`, failed, "rejectUnauthorized"},
		{api, `{"socketPath": "/a"}`, failed, "The option socketPath"},
		{api, `{"agent": "tunnel"}`, failed, "net.connect, which node_modules/tunnel/index.js calls"},
		{api, `{"headers": {"host": "other.example"}}`, failed, "A Host header"},
		{api, `{"headers": {"upgrade": "websocket"}}`, failed, "The header Upgrade"},
		{api, `{"headers": {"content-length": 3}}`, failed, "ERR_HTTP_CONTENT_LENGTH_MISMATCH"},
		{api, `{"path": "http://other.example/"}`, failed, "host.outbound.proxy"},
	} {
		r := run(t, p, plain("", fmt.Sprintf("[%q, %s]", c.url, c.options)))
		if s := r.Settlement; s.FailReason != c.reason || !strings.Contains(fmt.Sprint(s.FailText, r.Logs), c.text) {
			t.Errorf("%s %s: got %s: %s, want %s: %s", c.url, c.options, s.FailReason, s.FailText, c.reason, c.text)
		}
	}
	r := run(t, p, plain("", fmt.Sprintf(`["%s/stream/broken", {}]`, api)))
	if spans := traced(t, r); len(r.Calls) != 1 || !strings.Contains(spans, "outer") || !strings.Contains(spans, "GET") {
		t.Errorf("the call has no span:\n%s", spans)
	}
}

func TestTypeScriptKeepsAsyncLocalStorageAcrossAwaits(t *testing.T) {
	t.Parallel()
	for _, read := range []string{`storage.getStore()`, `await unit.span("inner", async () => storage.getStore())`} {
		wasm, err := compileScript(t, map[string]string{"handler.js": `
			import { AsyncLocalStorage, AsyncResource } from "node:async_hooks"; import { format } from "node:util";
			const storage = new AsyncLocalStorage();
			export default async (_, unit) => {
				async function read(delay) {
					await new Promise((resolve) => setTimeout(resolve, delay));
					return [` + read + `, storage.exit(() => storage.getStore())];
				}
				const bound = storage.run("c", () => AsyncResource.bind(() => storage.getStore()));
				unit.send("own", format("%j", [await Promise.all([storage.run("a", read, 9), storage.run("b", read, 1)]), bound(), storage.getStore()]));
			};`})
		if err != nil {
			t.Fatal(err)
		}
		wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), `[[["a",null],["b",null]],"c",null]`)
	}
}

func TestTypeScriptNamesThePackageThatFailsAtTheStart(t *testing.T) {
	t.Parallel()
	for _, start := range []string{`import "shop";`, `require("shop");`} {
		wasm, err := compileScript(t, map[string]string{
			"handler.js":                      start + `export default () => {};`,
			"node_modules/shop/index.js":      `require("@shop/tax");`,
			"node_modules/@shop/tax/index.js": "exports.rate = 1;\nrequire(\"os\").getPriority();",
		})
		if err == nil {
			_, err = guest.Load(t.Context(), wasm, guest.Options{})
		}
		if want := "node_modules/@shop/tax/index.js:2"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s in it", start, err, want)
		}
	}
}

// TestTypeScriptHasOrNamesAllOfNode takes the globals and modules from the installed Node.
func TestTypeScriptHasOrNamesAllOfNode(t *testing.T) {
	t.Parallel()
	const list = `console.log(JSON.stringify({ globals: Object.getOwnPropertyNames(globalThis), modules: require("module").builtinModules }))`
	dir := writeScript(t, map[string]string{"list.cjs": list}) // with -e, the modules would be globals too
	output, err := exec.CommandContext(t.Context(), "node", dir+"/list.cjs").Output()
	var node struct{ Globals, Modules []string }
	if err != nil || json.Unmarshal(output, &node) != nil || len(node.Globals) == 0 || len(node.Modules) == 0 {
		t.Fatalf("Node listed nothing: %v", err)
	}
	node.Globals = slices.DeleteFunc(node.Globals, func(name string) bool { return name == "undefined" })
	var uses, imports strings.Builder
	for _, name := range node.Globals {
		fmt.Fprintf(&uses, "() => [%s.compile(), new %[1]s()],", name)
	}
	for i, name := range node.Modules {
		fmt.Fprintf(&imports, "import m%d from %q; exports.push([%[2]q, m%[1]d]);", i, "node:"+strings.TrimPrefix(name, "node:"))
	}
	wasm, report, err := pluginbuild.CompileAndReport(t.Context(), writeScript(t, map[string]string{
		"handler.js": `import modules from "all"; globalThis.uses = [` + uses.String() + `];
			const isStub = (module) => typeof module.noSuchMember === "function";
			export default (message, unit) => unit.send("own", {
				globals: message.json().filter((name) => !(name in globalThis)), modules: modules.filter(([, module]) => isStub(module)).map(([name]) => name.slice(5)),
			});`,
		"node_modules/all/index.js": "const exports = []; export default exports;" + imports.String(),
	}))
	if err != nil {
		t.Fatal(err)
	}
	names, _ := json.Marshal(node.Globals)
	var lacking struct{ Globals, Modules []string }
	r := run(t, load(t, wasm, guest.Options{}), plain("", string(names)))
	if len(r.Settlement.Effects) != 1 || json.Unmarshal(r.Settlement.Effects[0].Message.Body, &lacking) != nil || !slices.Contains(lacking.Modules, "net") {
		t.Fatalf("the plugin lacks %v, and failed with %q", lacking, r.Settlement.FailText)
	}
	t.Log(lacking)
	named := strings.FieldsFunc(report.Warning, func(c rune) bool { return strings.ContainsRune(" ,;()", c) })
	for _, name := range slices.Concat(lacking.Globals, lacking.Modules) {
		isTheOneOfFS := strings.HasPrefix(name, "fs") // a package's absent members of fs are stubs
		if !slices.Contains(named, strings.Replace(name, "WebSocket", "socket", 1)) && !isTheOneOfFS {
			t.Errorf("a plugin lacks %s, and the build does not say so: %s", name, report.Warning)
		}
	}
}
