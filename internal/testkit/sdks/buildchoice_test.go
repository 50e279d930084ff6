//go:build sdks

package sdks

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
)

const moduleProject = `{"type": "module"}`

// searchedTexts is code that never runs, with texts that a build might take for a sign of what the plugin needs.
const searchedTexts = `
globalThis.unrelated = (x, zlib, timer) => [
	{ transport: "truck", browser: "firefox", arrayBuffer: 1, redact: 1, currency: "unit", timeZone: 1, timeStyle: 1 },
	new Float32Array(3), ArrayBuffer, DataView, "arraybuffer", "stream-browserify", globalThis.Jimp, x.registerStdFonts, x.vfs, x.addVirtualFileSystem,
	new DOMParser(), new MessageChannel(), new CustomEvent("a"), CompressionStream, crypto.subtle, Buffer, process, Intl.NumberFormat, x.toLocaleDateString(),
	x.createReadStream, x.createHash(), x.pipe(), x.createGzip, x.parseArgs, zlib.brotliCompress(), x.span(), x.output, Promise.race([]), x.signal,
	setTimeout(x).unref(), timer.ref(), timer.refresh(), timer.hasRef(),
];`

// packagesWithTwoBuilds stand in for packages whose builds have different APIs. Each exports the name of its build.
func packagesWithTwoBuilds() map[string]string {
	files := map[string]string{
		"node_modules/stream-browserify/index.js": `exports.Readable = class {};`,
		"node_modules/rows/package.json":          `{"browser": {"stream": "stream-browserify", "./index.js": "./browser.js"}}`,
		"node_modules/rows/index.js":              `require("net");`,
		"node_modules/rows/browser.js":            `module.exports = require("stream").Readable;`,
	}
	for _, name := range []string{"jimp", "mammoth", "pdfkit", "pdfmake", "pino"} {
		files["node_modules/"+name+"/package.json"] = `{"main": "node.js", "browser": "browser.js"}`
		files["node_modules/"+name+"/node.js"] = `export default "node";`
		files["node_modules/"+name+"/browser.js"] = `export default "browser"; export const extra = 1;`
	}
	return files
}

// resultAndWarning builds the plugin in a folder of a project, and returns what its handler sends.
func resultAndWarning(t *testing.T, folder string, files ...map[string]string) (result, warning string) {
	t.Helper()
	all := packagesWithTwoBuilds()
	for _, more := range files {
		maps.Copy(all, more)
	}
	wasm, report, err := pluginbuild.CompileAndReport(t.Context(), filepath.Join(writeScript(t, all), folder))
	if err != nil {
		return "", err.Error()
	}
	s := run(t, load(t, wasm, guest.Options{}), plain("", "")).Settlement
	if len(s.Effects) != 1 {
		t.Fatalf("sent %d messages: %s", len(s.Effects), s.FailText)
	}
	return string(s.Effects[0].Message.Body), report.Warning
}

func TestTypeScriptTextDecidesNoResult(t *testing.T) {
	t.Parallel()
	const imports = `import crypto from "node:crypto"; import fs from "node:fs"; import zlib from "node:zlib";`
	const functions = `
		export async function packedHash(modules) {
			modules.fs.writeFileSync("/tmp/a", "a");
			const hash = modules.fs.createReadStream("/tmp/a").pipe(modules.zlib.createGzip()).pipe(modules.zlib.createGunzip()).pipe(modules.crypto.createHash("md5"));
			return (await hash.toArray())[0].toString("hex");
		}
		export const major = (versions) => versions.node.split(".");
		export const stop = (timer) => [timer.unref().hasRef(), timer.refresh() === timer, clearTimeout(timer)];`
	const handler = imports + `
		import { Readable } from "node:stream";
		import jimp from "jimp"; import mammoth from "mammoth"; import pdfkit from "pdfkit"; import pdfmake from "pdfmake"; import pino from "pino"; import rows from "rows";
		const versions = { node: "1.2" }, has = (object, name) => typeof object[name];
		export default async (_, unit) => unit.send("own", [
			jimp, mammoth, pdfkit, pdfmake, pino, rows === Readable, typeof DOMParser, typeof Node, typeof MessagePort, has(5, "unref"), has(zlib, "brotliCompress"),
			major(versions), stop(setTimeout(() => {}, 1000)), await packedHash({ crypto, fs, zlib }),
		].join(" "));`
	const want = "node node node node node true undefined undefined function undefined undefined 1,2 false,true, 0cc175b9c0f1b6a831c399e269772661"
	for name, files := range map[string]map[string]string{
		"one file":       {"worker/handler.js": handler + functions},
		"unrelated text": {"worker/handler.js": handler + functions + searchedTexts},
		"moved":          {"worker/handler.js": `import { major, packedHash, stop } from "./parley-tools.js";` + handler, "worker/parley-tools.js": functions},
	} {
		if got, warning := resultAndWarning(t, "worker", files, map[string]string{"package.json": moduleProject}); got != want {
			t.Errorf("%s: got %q, want %q; %s", name, got, want, warning)
		}
	}
}

// TestTypeScriptAsyncFunctionsStayAsync: a span, or a workflow that races, makes the build rewrite them.
func TestTypeScriptAsyncFunctionsStayAsync(t *testing.T) {
	t.Parallel()
	const describe = `
		import { types } from "node:util";
		async function declared(first, second = 2) {}
		class Store { async load() {} static async *rows() {} save = async ({ id }) => id; plain() { return async () => {}; } }
		const object = { async ["com" + "puted"]() {}, async *[Symbol.asyncIterator]() {}, wrapper: () => declared() };
		const store = new Store(), AsyncFunction = eval("(async function () {})").constructor;
		const functions = [declared, Object.freeze(async function () {}), store.load, store.save, store.plain, store.plain(), Store.rows, Store,
			object.computed, object[Symbol.asyncIterator], object.wrapper, async function* () {}, function* () {}, Math.max, Function.prototype];
		const renamed = Object.assign(() => {}, { constructor: Store, [Symbol.toStringTag]: "Own" });
		export const described = JSON.stringify([
			functions.map((f) => [
				f.constructor.name, f[Symbol.toStringTag], f.length, f instanceof AsyncFunction, f instanceof Function, types.isAsyncFunction(f),
				types.isGeneratorFunction(f), [Object.getPrototypeOf(f), Reflect.getPrototypeOf(f), f.__proto__].map((p) => p === AsyncFunction.prototype),
				/^async\b/.test(f), /^[\w ]*\*/.test(f),
			]),
			renamed.constructor.name, renamed[Symbol.toStringTag], String(Store.rows()), declared instanceof class extends AsyncFunction {},
		]);`
	const handler = `import { described } from "./describe.js"; import { workflow } from "parley"; export default (_, unit) => unit.send("own", described);`
	project := map[string]string{"package.json": moduleProject, "describe.js": describe}
	want := string(runNode(t, writeScript(t, project), "-e", `import("./describe.js").then(({ described }) => process.stdout.write(described))`))
	for _, unrelated := range []string{"", `globalThis.a = (x) => x.span();`, `globalThis.a = () => workflow(() => Promise.race([]));`} {
		if got, warning := resultAndWarning(t, "", project, map[string]string{"handler.js": handler + unrelated}); got != want {
			t.Errorf("with %q:\n got %s\nwant %s\n%s", unrelated, got, want, warning)
		}
	}
}

func TestTypeScriptBuildSaysWhatChoseABuild(t *testing.T) {
	t.Parallel()
	sending := func(imports, values string) string {
		return imports + `export default (_, unit) => unit.send("own", [` + values + `].join(" "));`
	}
	usesExtra := sending(`import pdfkit, { extra } from "pdfkit";`, "pdfkit, extra")
	const choosesBrowser = `{"parley": {"builds": {"pdfkit": "browser"}}}`
	for _, c := range []struct {
		files    map[string]string
		want     string
		warnings []string
	}{
		{map[string]string{"worker/handler.js": sending(`import rows from "rows";`, "typeof rows")}, "function", []string{
			`rows gets its browser build, because ../node_modules/rows/index.js imports net`,
		}},
		{map[string]string{"worker/handler.js": usesExtra}, "", []string{`handler.js:1 imports "extra", which only the browser build of pdfkit has: add "builds"`}},
		{map[string]string{"worker/handler.js": usesExtra, "package.json": choosesBrowser}, "browser 1", nil},
		{map[string]string{"worker/handler.js": usesExtra, "worker/package.json": choosesBrowser, "package.json": moduleProject}, "browser 1", nil},
		{map[string]string{"worker/handler.js": usesExtra, "package.json": `{"parley": {"compatibility": "0.9", "builds": {"pdfkit": "browser"}}}`}, "browser 1", nil},
	} {
		got, warning := resultAndWarning(t, "worker", c.files)
		if got != c.want || (warning == "") != (c.warnings == nil) {
			t.Errorf("%v: got %q, want %q; %s", c.files, got, c.want, warning)
		}
		for _, text := range c.warnings {
			if !strings.Contains(warning, text) {
				t.Errorf("the build said %q, want %q in it", warning, text)
			}
		}
	}
}

// TestTypeScriptAdvisesAnotherTransport: a client whose usual transport cannot run may have one that can, as that of Elasticsearch does.
func TestTypeScriptAdvisesAnotherTransport(t *testing.T) {
	t.Parallel()
	const advice = "transport for node:http"
	for usual, isAdvised := range map[string]struct{ byBuild, byError bool }{
		`require("node:net").connect()`:   {true, true},
		`require("http2").connect()`:      {true, true},
		`WebAssembly.compile()`:           {false, true},
		`require("child_process").fork()`: {false, false},
	} {
		wasm, report, err := pluginbuild.CompileAndReport(t.Context(), writeScript(t, map[string]string{
			"handler.js":                   `import { transports } from "search"; export default (message, unit) => unit.send("own", transports[message.type]());`,
			"node_modules/search/index.js": `exports.transports = { usual: () => ` + usual + `, http: () => typeof require("node:http").request };`,
		}))
		if err != nil {
			t.Fatal(err)
		}
		p := load(t, wasm, guest.Options{})
		wantSent(t, run(t, p, plain("http", "")), "function")
		failure := run(t, p, plain("usual", "")).Settlement.FailText
		for text, want := range map[string]bool{report.Warning: isAdvised.byBuild, failure: isAdvised.byError} {
			if strings.Contains(text, advice) != want || !strings.Contains(text, "in a Node worker") {
				t.Errorf("%s: got %q; advice on transports is wanted: %t", usual, text, want)
			}
		}
	}
}

func TestTypeScriptTimersAreObjects(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"package.json": moduleProject, "handler.js": `
		import { setTimeout as sleep } from "node:timers/promises";
		export default async (_, unit) => {
			const seen = [];
			const [again, cleared, byNumber] = ["again", "cleared", "byNumber"].map((name) => setTimeout((value) => seen.push(value), 1, name));
			clearTimeout(cleared);
			clearTimeout(+byNumber);
			await sleep(5);
			for (const timer of [again, cleared]) timer.refresh();
			await sleep(5);
			new Promise((resolve) => setTimeout(resolve, 1000));
			unit.send("own", seen.join());
		};`})
	if err != nil {
		t.Fatal(err)
	}
	r := run(t, load(t, wasm, guest.Options{}), plain("", ""))
	wantSent(t, r, "again,again")
	wantLogged(t, r)
}
