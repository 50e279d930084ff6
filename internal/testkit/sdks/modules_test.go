//go:build sdks

package sdks

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
)

func compileScript(t *testing.T, files map[string]string) ([]byte, error) {
	t.Helper()
	return pluginbuild.Compile(t.Context(), writeScript(t, files))
}

func writeScript(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		to := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestTypeScriptModuleHasOnlyWhatItUses(t *testing.T) {
	t.Parallel()
	traces := map[string]string{
		"Buffer": "readBigUInt64BE", "DOMParser": "normalizeLineEndings", "process": "emitWarning", "zlib": "maxOutputLength",
		"subtle": "unwrapKey", "streams": "deflate-raw", "parseArgs": "allowPositionals", "http": "socket hang up", "messaging": "lastEventId",
		"Intl": "supportedLocalesOf", "dates": "Wednesday", "zones": "Asia/Kolkata", "zoneNames": "Eastern Standard Time", "currencies": "Swiss franc",
	}
	for _, c := range []struct{ script, has string }{
		{`import * as zlib from "zlib"; export default () => [zlib, typeof DOMParser, process.env.NODE_ENV]`, ""},
		{`export default () => [Buffer.from(process.env.A), new DOMParser()]`, "Buffer process"},
		{`export { gunzipSync as default } from "node:zlib"`, "Buffer zlib streams"},
		{`import util from "node:util"; export default () => util.format(1)`, "process"},
		{`export { parseArgs as default } from "node:util"`, "process parseArgs"},
		{`export default () => [crypto.subtle, CompressionStream, new MessageChannel()]`, "subtle streams messaging"},
		{`export default () => new Date().toLocaleDateString()`, "Intl dates"},
		{`export default () => new Intl.DateTimeFormat("en", {timeZone: "UTC"})`, "Intl dates zones"},
		{`export default () => new Intl.NumberFormat("en", {style: "currency", currency: "CHF"})`, "Intl currencies"},
	} {
		wasm, err := compileScript(t, map[string]string{"handler.js": c.script, "package.json": `{"browser": {"zlib": false}}`})
		if err != nil {
			t.Fatal(err)
		}
		for name, trace := range traces {
			if got := bytes.Contains(wasm, []byte(trace)); got != slices.Contains(strings.Fields(c.has), name) {
				t.Errorf("%s: has %s: %v", c.script, name, got)
			}
		}
		if bytes.Contains(wasm, []byte("parley-typescript")) {
			t.Errorf("%s: the module has the path of the toolchain, so its digest depends on the machine", c.script)
		}
	}
}

// TestTypeScriptReadsALargeBundleAtBuildTime also covers the compact forms of its source and its line table.
func TestTypeScriptReadsALargeBundleAtBuildTime(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": largeCode +
		`const twice = (n) => 2 * n, seed = Math.random(), leftToRead = globalThis[Symbol.for("parley")].host.readPart(0).length;
		export default () => { throw new Error([twice, leftToRead, seed].join(" ")); };`})
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Count(wasm, []byte("list.second")) > largeCodeStatements/10 || len(wasm) > 2_600_000 {
		t.Errorf("the module has %d bytes", len(wasm))
	}
	p := load(t, wasm, guest.Options{})
	first, second := run(t, p, plain("", "")).Settlement.FailText, run(t, p, plain("", "")).Settlement.FailText
	if want := fmt.Sprintf("Error at handler.js:%d: (n) => 2 * n 8 0.", largeCodeStatements+4); !strings.HasPrefix(first, want) || first == second {
		t.Errorf("two instances gave %q and %q, want %q and numbers that differ", first, second, want)
	}
}

func TestTypeScriptKeepsNamesWithoutNeedlessCalls(t *testing.T) {
	t.Parallel()
	const declarations = `function declared() {} class Declared { static early = this.name; } const arrow = () => {}, named = function inner() {};
		let assigned; assigned = async () => {}; const Anonymous = class { static early = this.name; }, object = { property: () => {} };
		const names = [declared, Declared, arrow, named, assigned, Anonymous, object.property].map((f) => f.early ?? f.name).join();`
	wasm, err := compileScript(t, map[string]string{
		"first.js": declarations + "export default names;", "renamed.js": declarations + "export default names;",
		"handler.js": `import first from "./first.js"; import renamed from "./renamed.js";
			function outer() { function one() {} class Two {} const three = () => {}; return [one, Two, three]; }
			export default () => { throw new Error([first, renamed, String(outer).includes("name")].join(" ")); };`,
	})
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Repeat("declared,Declared,arrow,inner,assigned,Anonymous,property ", 2) + "false"
	if got := run(t, load(t, wasm, guest.Options{}), plain("", "")).Settlement.FailText; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTypeScriptGivesTheSourceOfEachKindOfMethod(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `let key = "b";
		class Class {
			a() { return 1; } [key]() { return 2; } async *[(key = "", "c")]() { return 3; } get [key + "d"]() { return 4; } "e f"() { return 5; }
			[(() => key + "g")()]() { return 6; } [Symbol.iterator]() { return 7; } static [key + "h"]() { return 8; }
		}
		const object = {
			a() { return 1; }, [key]() { return 2; }, async *[(key = "", "c")]() { return 3; }, get [key + "d"]() { return 4; }, "e f"() { return 5; },
			[(() => key + "g")()]() { return 6; }, [Symbol.iterator]() { return 7; },
		};
		const methodsOf = (owner) => Reflect.ownKeys(owner).map((name) => Object.getOwnPropertyDescriptor(owner, name)).map((d) => d.get ?? d.value);
		const methods = [...methodsOf(Class.prototype).filter((method) => method !== Class), Class.h, ...methodsOf(object)];
		export default () => { throw new Error(methods.map((method) => /return (\d)/.exec(method)?.[1] ?? "?").join("")); };`})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := run(t, load(t, wasm, guest.Options{}), plain("", "")).Settlement.FailText, ": 123456781234567"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTypeScriptFindsLinesInEveryBlockOfItsTable(t *testing.T) {
	t.Parallel()
	const errorCount = 70
	source := "export default (m) => { throw errors[m.type]; }; const errors = [];"
	var lines []int
	for i := range errorCount {
		source += strings.Repeat("\n", 2+i*i%200) + "errors.push(new Error('here'));"
		lines = append(lines, strings.Count(source, "\n")+1)
	}
	wasm, err := compileScript(t, map[string]string{"handler.js": source})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{})
	for i, line := range lines {
		if got, want := run(t, p, plain(fmt.Sprint(i), "")).Settlement.FailText, fmt.Sprintf("Error at handler.js:%d: here", line); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestTypeScriptFindsTheFileAndLineOfEachPosition(t *testing.T) {
	t.Parallel()
	// With a span, the bundle and its source map are transformed once more.
	for _, source := range []string{"", "export const traced = (unit) => unit.span('a', () => {});"} {
		files := map[string]string{}
		source += "export default (m) => { throw errors[m.type]; }; const errors = [];"
		var places []string
		for i, name := range []string{"größe.js", "注文.js", "[id] (copy).js", "100%.js", "a%20b+c.js"} {
			// The bundler makes this one line, so only their columns tell the errors apart.
			files[name] = "export default [new Error('here')]\n\n.concat(new Error('here'));"
			source += fmt.Sprintf("import e%d from './%s'; errors.push(...e%[1]d);", i, name)
			places = append(places, name+":1", name+":3")
		}
		files["handler.js"] = source
		wasm, err := compileScript(t, files)
		if err != nil {
			t.Fatal(err)
		}
		p := load(t, wasm, guest.Options{})
		for i, place := range places {
			if got, want := run(t, p, plain(fmt.Sprint(i), "")).Settlement.FailText, "Error at "+place+": here"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}

func TestTypeScriptNamesAMissingMemberOfANodeModule(t *testing.T) {
	t.Parallel()
	const want = `handler.js:1:10: imports createCipheriv from the Node module "crypto"`
	if _, err := compileScript(t, map[string]string{"handler.js": `import { createCipheriv } from "crypto"; export default createCipheriv;`}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestTypeScriptPrefersSourcesToAMinifiedBuildAndNamesWhatIsAbsent(t *testing.T) {
	t.Parallel()
	const manifest = `{"main": "index.js", "browser": "dist/lib.min.js"}`
	wasm, err := compileScript(t, map[string]string{
		"handler.js": `import pure from "pure"; import net from "@x/sockets"; import z from "node:zlib";
			const said = (use) => { try { return use() } catch (error) { return error.message } };
			export default () => {
				console.log(new Headers({a: "1"}), new URLSearchParams("b=2"));
				throw new Error([pure.build, net, said(() => z.createBrotliCompress()), said(pure.ciphers), pure.tests()].join("|"));
			}`,
		"node_modules/pure/package.json": manifest, "node_modules/pure/dist/lib.min.js": `exports.build = "minified"`,
		"node_modules/pure/index.js": `const crypto = require("crypto"); exports.build = "source"; exports.ciphers = () => crypto.getCiphers().length;
			exports.tests = () => crypto.scrypt ? crypto.scrypt() : "fallback";`,
		"node_modules/@x/sockets/package.json": manifest, "node_modules/@x/sockets/dist/lib.min.js": `module.exports = "minified"`,
		"node_modules/@x/sockets/index.js": `module.exports = require("net")`,
	})
	if err != nil {
		t.Fatal(err)
	}
	r := run(t, load(t, wasm, guest.Options{}), plain("", ""))
	for _, want := range []string{"source|minified|not a function", `|getCiphers of the Node module "crypto"`, "|fallback"} {
		if !strings.Contains(r.Settlement.FailText, want) {
			t.Errorf("got %q, want %q in it", r.Settlement.FailText, want)
		}
	}
	if got := r.Logs[0].Text; got != `{ a: "1" } { b: "2" }` {
		t.Errorf("the log has %q", got)
	}
}

func TestTypeScriptSuppliesWhatCodeForNodeAssumes(t *testing.T) {
	t.Parallel()
	const manifest = `{"main": "index.js", "browser": "lib.min.js"}`
	wasm, err := compileScript(t, map[string]string{
		"handler.js": `import assumes from "assumes"; import asks from "asks"; import located from "located";
			import reader from "reader"; import data from "data"; import { parseArgs } from "node:util";
			const timer = setInterval(() => {}, 1e5).unref();
			const { size } = parseArgs({ options: { size: { type: "string" } } }).values;
			export default (_, unit) => { unit.send("own", [assumes, asks, located, reader, data, typeof timer, typeof timer.ref, timer.refresh() === timer, size].join(" ")) }`,
		"node_modules/assumes/index.js":    `module.exports = global.Math === Math && require("constants").hasOwnProperty("O_RDWR")`,
		"node_modules/asks/index.js":       `module.exports = typeof global === "undefined" ? "browser" : global.process.title`,
		"node_modules/located/index.js":    `if (import.meta.url == null) { throw new Error("no URL") } export default import.meta.url`,
		"node_modules/reader/package.json": manifest, "node_modules/reader/lib.min.js": `module.exports = "minified"`,
		"node_modules/reader/index.js":   `module.exports = typeof require("node:fs").readFileSync`,
		"node_modules/data/package.json": manifest, "node_modules/data/lib.min.js": `module.exports = "minified"`,
		"node_modules/data/index.js": `module.exports = require("fs").readFileSync(__dirname + "/table")`,
	})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{Args: []string{"--size", "A4"}})
	wantSent(t, run(t, p, plain("", "")), "true parley file:///node_modules/located/index.js function minified object function true A4")
}

func TestTypeScriptRejectsAnUnknownLocale(t *testing.T) {
	t.Parallel()
	for tag, want := range map[string]string{"de_DE": "is not a locale", "qq": `no data for the locale "qq"`} {
		_, err := compileScript(t, map[string]string{"handler.js": `import "parley/intl/` + tag + `"; export default () => {};`})
		if err == nil || !strings.Contains(err.Error(), "handler.js:1") || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestTypeScriptSaysWhatIsMissing evaluates its scripts at run time, where the build cannot see what they use.
func TestTypeScriptSaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{
		"handler.js": `import lib from "lib"; import zlib from "node:zlib"; import { pbkdf2Sync } from "node:crypto";
			import pino from "pino/browser.js"; pino({ redact: ["card"] });
			import { byType } from "parley"; Object.assign(globalThis, { byType, twice: 1, twice: 2 });
			export default (message) => new Function("lib", "zlib", "pbkdf2Sync", message.text())(lib, zlib, pbkdf2Sync, Intl);`,
		"node_modules/lib/index.js": `const fs = require("node:fs"); exports.read = (name) => fs.watch(name);
			exports.table = () => fs.readFileSync(__dirname + "/table");
			exports.dial = require("./dial.mjs").dial;
			const c = require("node:crypto"); const { scryptSync } = require("crypto"); exports.aes = () => c.createCipheriv();
			exports.scrypt = () => scryptSync(); exports.draw = () => document.createElement("canvas");`,
		"node_modules/pino/browser.js": `module.exports = ({ browser, redact }) => console.log(browser);`,
		"node_modules/lib/dial.mjs":    `import { Socket } from "node:net"; class Tunnel extends Socket {} export const dial = () => new Tunnel();`,
	})
	wasm, report, err := pluginbuild.CompileAndReport(t.Context(), dir)
	for _, want := range []string{
		"packages (lib) import Node modules that plugins do not have (net)", `Duplicate key "twice"`, "build of lib draws on a canvas",
		"pino ignores the option redact", "pino prints no JSON", `code in lib uses createCipheriv, scryptSync of the Node module "crypto"`,
	} {
		if err != nil || !strings.Contains(report.Warning, want) {
			t.Fatalf("error %v, warning %q, want %q in it", err, report.Warning, want)
		}
	}
	p := load(t, wasm, guest.Options{Limits: guest.Limits{Time: 2 * time.Second, Memory: 16 << 20}})
	for script, want := range map[string]string{
		`new Worker("a")`:                         "Worker is not defined; a plugin has one thread",
		`lib.read("a")`:                           "fs.watch, which node_modules/lib/index.js calls, is not supported",
		`lib.table()`:                             `add node_modules/lib/table or its folder to "files" in plugin.yaml`,
		`lib.aes()`:                               `createCipheriv of the Node module "crypto"`,
		`lib.scrypt()`:                            `scryptSync of the Node module "crypto"`,
		`byType({a() {}}, {a() {}})`:              `"a" has two handlers`,
		`lib.dial()`:                              "net.Socket, which node_modules/lib/dial.mjs calls, is not supported",
		`(1).toLocaleString("fr-CA")`:             `add import "parley/intl/fr-CA"`,
		`new Date().toLocaleString()`:             `add import "parley/intl/en-US"`,
		`pbkdf2Sync("a", "b", 2e9, 64, "sha512")`: "stopped after its time limit",
		`zlib.gunzipSync(Buffer.concat(Array(20).fill(zlib.gzipSync(new Uint8Array(1 << 20)))))`: "larger than limits.memory",
	} {
		got := run(t, p, plain("", script))
		for tries := 0; tries < 10 && errors.Is(got.Fault, model.ErrNotStarted); tries++ { // on a busy machine, the start can exceed so short a limit
			got = run(t, p, plain("", script))
		}
		if !strings.Contains(got.Settlement.FailText, want) {
			t.Errorf("%s ended as %+v, want a failure with %q", script, got, want)
		}
	}
}

func TestTypeScriptPluginsShareTheEngineButNoState(t *testing.T) {
	var plugins []*guest.Plugin
	for _, name := range []string{"a", "b"} {
		wasm, err := compileScript(t, map[string]string{"handler.js": `export default () => {
			Object.prototype.seen = ({}.seen ?? "") + "` + name + `";
			console.log("seen " + {}.seen + ".");
		};`})
		if err != nil {
			t.Fatal(err)
		}
		p, err := guest.Load(t.Context(), wasm, guest.Options{}) // without a compile cache
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close(t.Context())
		plugins = append(plugins, p)
	}
	a, b := plugins[0], plugins[1]
	if a.Compilation().Cached || !b.Compilation().Cached {
		t.Errorf("got the compilations %+v and %+v, want the second to reuse the first", a.Compilation(), b.Compilation())
	}
	wantLogged(t, run(t, a, plain("", "")), "seen a.")
	wantLogged(t, run(t, b, plain("", "")), "seen b.")
	wantLogged(t, run(t, a, plain("", "")), "seen aa.")
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantLogged(t, run(t, b, plain("", "")), "seen bb.")
}
