//go:build sdks && unix

package pluginbuild

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/waysout"
)

func logging(value string) string { return "export default () => console.log(" + value + ");\n" }

// A trusted build of each folder reaches the marker, which shows that the way is real.
func TestAnUntrustedScriptReachesNothingOutside(t *testing.T) {
	toolchain, err := installToolchain(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); name != "PATH" && name != "HOME" && name != "XDG_CACHE_HOME" {
			t.Setenv(name, "")
		}
	}
	for name, value := range waysout.ScriptEnvironment(t) {
		t.Setenv(name, value)
	}
	for name, w := range waysout.Scripts() {
		t.Run(name, func(t *testing.T) {
			dir := w.Create(t)
			w.Check(t, dir, untrustedBuilder)
			if code, err := Compile(t.Context(), dir); !bytes.Contains(code, []byte(marker)) {
				t.Errorf("a trusted build does not reach the marker either: %v", err)
			}
		})
	}
	uninstalled := waysout.Way{Files: texts{"handler.ts": `import "ms";` + logging("1")}, Says: "npm install --ignore-scripts"}
	uninstalled.Check(t, uninstalled.Create(t), untrustedBuilder)
	ofToolchain := waysout.Way{Files: texts{"handler.ts": logging(`require("` + buildScript(toolchain, "abi.json") + `")`)}, Says: "outside the plugin's folder"}
	ofToolchain.Check(t, ofToolchain.Create(t), untrustedBuilder)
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
