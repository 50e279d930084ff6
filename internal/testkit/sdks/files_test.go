//go:build sdks

package sdks

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
)

func TestTypeScriptImportsFiles(t *testing.T) {
	t.Parallel()
	dir := writeScript(t, map[string]string{
		"handler.js": `import mail from "./mail.html"; import font from "./a.ttf"; import unused from "./unused.md"; import empty from "./empty.csv";
			import raw from "./mail.html" with { type: "bytes" }; import other from "./a.tpl" with { type: "text" }; import data from "./a.json" with { type: "json" };
			export default (_, unit) => unit.send("own", [mail, font.join(), raw.length, other, empty, data.a, require("./a.txt")].join(" "));`,
		"mail.html": "\ufeff<p>é peekQueue", "a.ttf": "\x00\xff", "a.tpl": "$&", "a.json": `{"a": 1}`, "a.txt": "plain", "empty.csv": "", "unused.md": "never read",
	})
	wasm, report, err := pluginbuild.CompileAndReport(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), "<p>é peekQueue 0,255 18 $&  1 plain")
	if !slices.Contains(report.Inputs, filepath.Join(dir, "mail.html")) {
		t.Errorf("dev would watch only %q", report.Inputs)
	}
	for _, trace := range []string{"never read", "path_open", "warnUnlessProduction"} {
		if bytes.Contains(wasm, []byte(trace)) {
			t.Errorf("the module has %q, which it does not use", trace)
		}
	}

	_, err = compileScript(t, map[string]string{"handler.js": `import "./a.csv"; import "./a.tpl";`, "a.csv": "\xe9", "a.tpl": ""})
	for _, want := range []string{"a.csv is not UTF-8", `cannot import a.tpl as code: add with { type: "text" }`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestTypeScriptReadsPackedFiles(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{
		"plugin.yaml": "name: files\nfiles: [templates]\n", "templates/a.txt": "packed",
		"src/handler.js": `import fs from "node:fs"; import { readFile } from "node:fs/promises"; import lib from "lib"; import { read } from "lib/esm.mjs";
			import optional from "lib/optional.js";
			const atStart = fs.readFileSync("templates/a.txt", "utf8");
			const codeOf = (call) => { try { call() } catch (error) { return error.code } };
			const verbs = {
				read: async () => [atStart, await readFile(new URL("../templates/a.txt", import.meta.url)), lib.read(__dirname + "/../templates/a.txt"), read("/templates/a.txt")],
				places: () => [__dirname, __filename, import.meta.dirname, import.meta.url, lib.folder, optional],
				errors: () => [() => fs.writeFileSync("templates/a.txt", ""), () => fs.accessSync("templates/a.txt", fs.constants.W_OK), () => fs.readFileSync("plugin.yaml")].map(codeOf),
				full: () => [codeOf(() => fs.writeFileSync("/tmp/a", new Uint8Array(2 << 20)))],
				here: () => [".", "templates"].map((folder) => {
					fs.accessSync(folder, fs.constants.W_OK); fs.writeFileSync(folder + "/out", "new", { flag: "wx" }); fs.chmodSync(folder + "/out", 0o600);
					return fs.readFileSync(folder + "/out");
				}),
				leave: () => [fs.writeSync(globalThis.fd = fs.openSync("/tmp/a", "w"), "a")],
				next: () => [fs.readdirSync("/tmp").length, codeOf(() => fs.writeSync(globalThis.fd, "a"))],
			};
			export default async (message, unit) => unit.send("own", (await verbs[message.type]()).join(" "));`,
		"node_modules/lib/index.js":    `exports.read = require("fs").readFileSync; exports.folder = __dirname;`,
		"node_modules/lib/esm.mjs":     `import fs, { readFileSync, watch } from "node:fs"; export const read = (name) => fs.existsSync(name) ? readFileSync(name) : watch(name);`,
		"node_modules/lib/optional.js": `let fs; try { fs = require("fs") } catch {} module.exports = [typeof fs, typeof __dirname, typeof process, typeof Buffer];`,
	})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{Limits: guest.Limits{TmpBytes: 1 << 20}})
	for _, c := range []struct{ verb, want string }{
		{"read", "packed packed packed packed"},
		{"places", "/src /src/handler.js /src file:///src/handler.js /node_modules/lib object,undefined,object,function"},
		{"errors", "EROFS EROFS ENOENT"},
		{"here", "new new"},
		{"here", "new new"},
		{"full", "ENOSPC"},
		{"leave", "1"},
		{"next", "0 EBADF"},
	} {
		wantSent(t, run(t, p, plain(c.verb, "")), c.want)
	}
}

func TestTypeScriptReadsItsEnvironment(t *testing.T) {
	t.Parallel()
	configured := guest.Options{
		Args: []string{"--to", "", "é"}, Env: map[string]string{"REGION": "a=é", "NODE_ENV": "staging"},
		Capabilities: []guest.Capability{guest.SecretOf + "KEY"}, Secrets: guest.NewSecrets(map[string]string{"KEY": "swordfish-42"}),
	}
	for _, c := range []struct{ values, bare, configured string }{
		{
			`[process.env.REGION, process.env.KEY, process.env.PATH, process.argv.slice(2), process.env.NODE_ENV, mode]`,
			`[null,null,null,[],"production","production"]`, `["a=é","swordfish-42",null,["--to","","é"],"staging","production"]`,
		},
		{`[variable("KEY"), isTerminal, process.env.NODE_ENV]`, `[null,false,"production"]`, `["swordfish-42",false,"staging"]`},
	} {
		wasm, err := compileScript(t, map[string]string{
			"handler.js": `import { variable } from "client"; import { isTerminal } from "colors"; import mode from "modes";
				const atStart = ` + c.values + `; export default (_, unit) => unit.send("own", JSON.stringify(atStart));`,
			"node_modules/client/index.js":     `export const variable = (name) => typeof globalThis.process !== "undefined" ? globalThis.process.env?.[name] : undefined;`,
			"node_modules/colors/index.js":     `export const isTerminal = typeof process !== "undefined" && process.stdout.isTTY;`,
			"node_modules/colors/package.json": `{"sideEffects": false}`,
			"node_modules/modes/index.js":      `module.exports = process.env.NODE_ENV === "production" ? "production" : require("not-installed");`,
		})
		if err != nil {
			t.Fatal(err)
		}
		wantSent(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), c.bare)
		r := run(t, load(t, wasm, configured), plain("", ""))
		wantSent(t, r, c.configured)
		wantLogged(t, r, "the build chose the production code of modes")
	}
}

func TestAFolderFromTheStartRemainsWithoutItsFiles(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `import fs from "node:fs";
		fs.mkdirSync("/tmp/cache/pages", { recursive: true });
		fs.writeFileSync("/tmp/cache/old", "");
		export default (_, unit) => {
			unit.send("own", fs.readdirSync("/tmp/cache", { recursive: true }).join());
			fs.renameSync("/tmp/cache/pages", "/tmp/cache/moved");
			fs.writeFileSync("/tmp/cache/moved/new", "");
		};`})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{})
	for range 3 {
		wantSent(t, run(t, p, plain("", "")), "pages")
	}
}
