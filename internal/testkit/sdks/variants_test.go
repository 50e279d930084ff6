//go:build sdks

package sdks

import (
	"fmt"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
)

func TestTypeScriptChoosesTheBuildForNodeWhereItRuns(t *testing.T) {
	t.Parallel()
	const (
		field      = `{"main": "node.js", "browser": "browser.js"}`
		replaced   = `{"main": "node.js", "browser": {"./node.js": "./browser.js", "zlib": false}}`
		conditions = `{"exports": {"node": "./node.js", "default": "./browser.js"}}`
	)
	files := map[string]string{
		"package.json":                   `{"parley": {"builds": {"pinned": "browser", "forced": "node"}}}`,
		"node_modules/dialer/index.js":   `require("tls");`,
		"node_modules/created/table.cjs": "",
	}
	var imports, values, want []string
	for _, c := range []struct{ name, manifest, node, browser, want string }{
		{"field", field, `require("fs").readdirSync("/tmp");`, "", "node"},
		{"replaced", replaced, `require("zlib").createGzip();`, "", "node"},
		{"conditions", conditions, `export const optional = () => require("absent");`, "", "node"},
		{"created", conditions, "import { createRequire } from 'module';\nconst load = createRequire(import.meta.url);\nload('./table.cjs');", "", "node"},
		{"socket", conditions, `import "dialer";`, `import "shared";`, "browser"},
		{"shared", conditions, "", "", "browser"},
		{"cipher", field, `require("crypto").createCipheriv();`, "", "browser"},
		{"member", field, `import { userInfo } from "os"; userInfo();`, "", "browser"},
		{"addon", field, `require("./fast.node");`, "", "browser"},
		{"client", field, `import "dialer"; import "node:https"; process.versions.node.length;`, "", "node"},
		{"threaded", field, `export const start = () => new (require("worker_threads").Worker)(__dirname + "/worker.js");`, "", "node"},
		{"pinned", field, "", "", "browser"},
		{"forced", field, `import "dialer";`, "", "node"},
	} {
		folder := "node_modules/" + c.name
		files[folder+"/package.json"] = c.manifest
		files[folder+"/node.js"] = c.node + `export default "node";`
		files[folder+"/browser.js"] = c.browser + `export default "browser";`
		imports = append(imports, fmt.Sprintf("import %s from %[1]q;", c.name))
		values = append(values, c.name)
		want = append(want, c.name+","+c.want)
	}
	files["handler.js"] = strings.Join(imports, "") + `
		export default (_, unit) => unit.send("own", Object.entries({` + strings.Join(values, ",") + `}).join(" "));`
	wasm, err := compileScript(t, files)
	if err != nil {
		t.Fatal(err)
	}
	wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), strings.Join(want, " "))

	files["package.json"] = `{"parley": {"builds": {"pinned": "web"}}}`
	if _, err := compileScript(t, files); err == nil || !strings.Contains(err.Error(), `"browser" or "node"`) {
		t.Errorf("an unknown build gave %v", err)
	}
}

func TestTypeScriptBrowserBuildsShareNodesStreams(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{
		"node_modules/stream-browserify/index.js": `exports.Readable = class {};`,
		"node_modules/rows/package.json":          `{"browser": {"stream": "stream-browserify", "./index.js": "./browser.js"}}`,
		"node_modules/rows/index.js":              `require("net");`,
		"node_modules/rows/browser.js":            `module.exports = (input) => input instanceof require("stream").Readable;`,
		"handler.js": `import accepts from "rows"; import { Readable } from "node:stream";
			export default (_, unit) => unit.send("own", String(accepts(new Readable())));`,
	})
	if err != nil {
		t.Fatal(err)
	}
	wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), "true")
}

func TestTypeScriptFailsOnlyTheFeatureThatLacksSomething(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"handler.js": `import optional from "optional"; import addon from "addon"; import wasm from "wasm"; import mail from "mail";
			const said = async (use) => { try { await use() } catch (error) { return typeof error.code === "string" ? error.code : error.name } };
			export default async (_, unit) => unit.send("own", (await Promise.all([...optional, addon, wasm, ...mail].map(said))).join(" "));`,
		"node_modules/optional/index.js": `module.exports = [() => require("absent"), () => import("absent")];`,
		"node_modules/addon/index.js":    `module.exports = () => require("./fast.node");`, "node_modules/addon/fast.node": "",
		"node_modules/wasm/index.js": `module.exports = (bytes) => WebAssembly.instantiate(bytes);`,
		"node_modules/mail/index.js": `import { connect } from "net"; import { createCipheriv } from "node:crypto"; export default [connect, createCipheriv];`,
	}
	wasm, report, err := pluginbuild.CompileAndReport(t.Context(), writeScript(t, files))
	for _, want := range []string{"packages (mail)", "cannot open a socket", "addon uses a native addon", "wasm uses WebAssembly", "in a Node worker"} {
		if err != nil || !strings.Contains(report.Warning, want) {
			t.Fatalf("error %v, warning %q, want %q in it", err, report.Warning, want)
		}
	}
	wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")),
		"MODULE_NOT_FOUND ERR_MODULE_NOT_FOUND NotSupportedError ReferenceError NotSupportedError NotSupportedError")

	files["node_modules/optional/package.json"] = `{"dependencies": {"absent": "1"}}`
	if _, err := compileScript(t, files); err == nil || !strings.Contains(err.Error(), `"absent": run npm install`) {
		t.Errorf("a missing regular dependency gave %v", err)
	}
}
