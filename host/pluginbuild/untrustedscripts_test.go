//go:build sdks && unix

package pluginbuild

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func logging(value string) string { return "export default () => console.log(" + value + ");\n" }

// A trusted build of each folder reaches the marker, which shows that the way is real. A case has several ways if they end alike,
// because an untrusted build is slow to start.
func TestAnUntrustedScriptReachesNothingOutside(t *testing.T) {
	const unresolved = "nothing outside the folder exists"
	toolchain, err := installToolchain(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// The copy is made below temp, so these lie above it as well.
	temp := folder(t, texts{
		"node_modules/above/index.js": `module.exports = "` + marker + `"`, "path/onpath/index.js": `module.exports = "` + marker + `"`,
		"hook.cjs": `if (process.env.PARLEY_CONFINEMENT) throw new Error("` + marker + `")`,
	})
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); name != "PATH" && name != "HOME" && name != "XDG_CACHE_HOME" {
			t.Setenv(name, "")
		}
	}
	t.Setenv("TENANT_KEY", marker)
	t.Setenv("TMPDIR", temp)
	t.Setenv("NODE_PATH", filepath.Join(temp, "path"))
	t.Setenv("NODE_OPTIONS", "--require "+filepath.Join(temp, "hook.cjs"))
	// optional imports in a way that builds whether or not the file is found.
	optional := func(path string) string { return `(() => { try { return require(` + path + `) } catch {} })()` }
	toRoot := strings.Repeat("../", 12)
	for name, w := range map[string]wayOut{
		"a relative import": {files: texts{"handler.ts": `import t from "../private.txt";` + logging("t")}, says: unresolved},
		"an absolute import": {
			files: texts{"handler.js": `import t from "OUT/private.json" with { type: "bytes" };` + logging("t")}, says: unresolved,
		},
		"a path through the root":         {files: texts{"handler.ts": logging(`require("` + toRoot + `OUT/private.txt")`)}, says: unresolved},
		"a linked package":                {texts{"handler.ts": logging(`require("lib")`), "node_modules/.keep": ""}, texts{"node_modules/lib": "../../lib"}, "leads outside"},
		"a pattern":                       {files: texts{"handler.ts": logging("require(`" + toRoot + "OUT/lib/${Date.now()}.js`)")}, says: unresolved},
		"packages above and on NODE_PATH": {files: texts{"handler.ts": logging(optional(`"above"`) + "," + optional(`"onpath"`))}},
		"package.json": {files: texts{
			"handler.ts":                     logging(optional(`"main"`) + "," + optional(`"replaced"`)),
			"package.json":                   `{"browser": {"replaced": "` + toRoot + `OUT/lib/index.js"}, "scripts": {"prepare": "touch OUT/ran"}}`,
			"node_modules/main/package.json": `{"main": "` + toRoot + `OUT/lib/index.js"}`,
		}},
		"tsconfig.json": {files: texts{
			"handler.ts": `import { a } from "./a";` + logging("a,"+optional(`"alias"`)), "a.tsx": "export const a = <b />",
			"tsconfig.json": `{"extends": "OUT/settings.json", "compilerOptions": {"paths": {"alias": ["OUT/lib/index.js"]}}}`,
		}},
		"the environment": {files: texts{"handler.ts": `import t from "/proc/self/environ" with { type: "bytes" };` + logging("t")}, says: unresolved},
		"a source map":    {files: texts{"handler.js": logging("1") + "//# sourceMappingURL=file://OUT/private.map"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := w.create(t)
			w.check(t, dir)
			if code, err := Compile(t.Context(), dir); !bytes.Contains(code, []byte(marker)) {
				t.Errorf("a trusted build does not reach the marker either: %v", err)
			}
		})
	}
	uninstalled := wayOut{files: texts{"handler.ts": `import "ms";` + logging("1")}, says: "npm install --ignore-scripts"}
	uninstalled.check(t, uninstalled.create(t))
	ofToolchain := wayOut{files: texts{"handler.ts": logging(`require("` + buildScript(toolchain, "abi.json") + `")`)}, says: "outside the plugin's folder"}
	ofToolchain.check(t, ofToolchain.create(t))
}

func TestAnUntrustedFolderWithPackagesGivesTheSameBytes(t *testing.T) {
	t.Parallel()
	p := newProject(t, texts{
		"p/package.json": `{"workspaces": ["twin"], "dependencies": {"axios": "1.23.0", "zod": "4.6.7"}}`,
		"p/handler.ts": `import axios from "axios"; import { z } from "zod"; import { kind } from "twin";
			export default async () => z.string().parse((await axios.get(kind)).data) + new Date().toLocaleString();`,
		"p/twin/package.json": `{"name": "twin", "exports": {"browser": "./web.js", "node": "./node.js"}}`,
		"p/twin/node.js":      `export const kind = "node"`, "p/twin/web.js": `export const kind = "web"`,
	})
	npm := tool{program: "npm", dir: p.dir(), errors: complaintsNPM}
	if err := npm.run(t.Context(), "install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"); err != nil {
		t.Fatal(err)
	}
	code, _, err := CompileUntrusted(t.Context(), p.dir())
	if kept, _ := os.ReadDir(p.cache()); err != nil || len(kept) > 0 || !bytes.Equal(code, p.build()) {
		t.Errorf("another module, or %d cached files, or %v", len(kept), err)
	}
}

// shared.js is first reached through an import that the build redirects. Its side effect stays only if package.json lists it.
func TestAFileOfBothBuildsHasTheSideEffectsThatItsPackageDeclares(t *testing.T) {
	t.Parallel()
	for patterns, isKept := range map[string]bool{`"./other.js"`: false, `"sha*.js"`: true, `"./**/shared.js"`: true} {
		code, err := Compile(t.Context(), folder(t, texts{
			"handler.js":                      `import { n } from "twin"; export default () => n`,
			"node_modules/twin/package.json":  `{"browser": {"./index.js": "./web.js"}, "sideEffects": [` + patterns + `]}`,
			"node_modules/twin/index.js":      `import "./lib/shared.js"; export const n = 1`,
			"node_modules/twin/web.js":        `import "./lib/shared.js"; export const n = 2`,
			"node_modules/twin/lib/shared.js": `console.log("` + marker + `")`,
		}))
		if err != nil || bytes.Contains(code, []byte(marker)) != isKept {
			t.Errorf("%s: want the side effect: %t; got the opposite, or %v", patterns, isKept, err)
		}
	}
}

func TestAnUntrustedBuildsTimeAndMemoryAreLimited(t *testing.T) {
	t.Parallel()
	dir := folder(t, texts{"handler.js": logging("[" + strings.Repeat("[1],", 1<<20) + "]")})
	brief, small := defaultUntrustedLimits, defaultUntrustedLimits
	brief.time, small.memory = 100*time.Millisecond, 64<<20
	small.time = time.Minute
	wantLimit(t, brief, dir, "longer than 100ms")
	wantLimit(t, small, dir, "more than 64 MiB")
}
