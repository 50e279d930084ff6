package waysout

import (
	"path/filepath"
	"strings"
	"testing"
)

// Unbuilt are the ways that are rejected before a compiler starts.
func Unbuilt() map[string]Way {
	const outside = "leads outside the folder"
	prebuilt := texts{"plugin.yaml": Manifest + "module: m.wasm"}
	withFiles := func(list string) texts {
		return texts{"plugin.yaml": Manifest + "module: m.wasm\nfiles: [" + list + "]", "m.wasm": EmptyModule}
	}
	return map[string]Way{
		"a relative module":     {Files: texts{"plugin.yaml": Manifest + "module: ../private.wasm"}, Says: "is outside the plugin's folder"},
		"an absolute module":    {Files: texts{"plugin.yaml": Manifest + "module: OUT/private.wasm"}, Says: "is outside the plugin's folder"},
		"a linked module":       {Files: prebuilt, Links: texts{"m.wasm": "../private.wasm"}, Says: outside},
		"an absolute link":      {Files: prebuilt, Links: texts{"m.wasm": "OUT/private.wasm"}, Says: outside},
		"a link to nothing":     {Files: prebuilt, Links: texts{"m.wasm": "../absent"}, Says: outside},
		"a chain of links":      {Files: prebuilt, Links: texts{"here": ".", "m.wasm": "here/../private.wasm"}, Says: outside},
		"a cycle of links":      {Files: prebuilt, Links: texts{"m.wasm": "m.wasm"}, Says: "leads to itself"},
		"a linked manifest":     {Links: texts{"plugin.yaml": "../private.yaml"}, Says: outside},
		"packed files":          {Files: withFiles("../private.txt"), Says: "private.txt"},
		"absolute packed files": {Files: withFiles("OUT/private.txt"), Says: "private.txt"},
		"a packed link":         {Files: withFiles("lib"), Links: texts{"lib": "../lib"}, Says: outside},
		"its own asc":           {Files: texts{"handler.ts": "", "asconfig.json": "", "node_modules/.bin/asc": "#!/bin/sh\ntouch OUT/ran"}, Says: "its own asc"},
		"Rust":                  {Files: texts{"Cargo.toml": ""}, Says: "build scripts"},
		"C":                     {Files: texts{"main.c": ""}, Says: "#include"},
		"Zig":                   {Files: texts{"main.zig": ""}, Says: "is in Zig"},
	}
}

// ScriptEnvironment returns the variables that Scripts look for.
func ScriptEnvironment(t *testing.T) map[string]string {
	temp := t.TempDir() // the copy is made below it, so these lie above that as well
	write(t, temp, texts{
		"node_modules/above/index.js": `module.exports = "` + Marker + `"`, "path/onpath/index.js": `module.exports = "` + Marker + `"`,
		"hook.cjs": `if (process.env.PARLEY_CONFINEMENT) throw new Error("` + Marker + `")`,
	})
	return texts{"TENANT_KEY": Marker, "TMPDIR": temp, "NODE_PATH": filepath.Join(temp, "path"), "NODE_OPTIONS": "--require " + filepath.Join(temp, "hook.cjs")}
}

func logging(value string) string { return "export default () => console.log(" + value + ");\n" }

// Scripts are the ways of TypeScript and JavaScript. A case has several if they end alike, because an untrusted build is slow to start.
func Scripts() map[string]Way {
	const unresolved = "nothing outside the folder exists"
	// optional imports in a way that builds whether or not the file is found.
	optional := func(path string) string { return `(() => { try { return require(` + path + `) } catch {} })()` }
	toRoot := strings.Repeat("../", 12)
	return map[string]Way{
		"a relative import": {Files: texts{"handler.ts": `import t from "../private.txt";` + logging("t")}, Says: unresolved},
		"an absolute import": {
			Files: texts{"handler.js": `import t from "OUT/private.json" with { type: "bytes" };` + logging("t")}, Says: unresolved,
		},
		"a path through the root":         {Files: texts{"handler.ts": logging(`require("` + toRoot + `OUT/private.txt")`)}, Says: unresolved},
		"a linked package":                {Files: texts{"handler.ts": logging(`require("lib")`), "node_modules/.keep": ""}, Links: texts{"node_modules/lib": "../../lib"}, Says: "leads outside"},
		"a pattern":                       {Files: texts{"handler.ts": logging("require(`" + toRoot + "OUT/lib/${Date.now()}.js`)")}, Says: unresolved},
		"packages above and on NODE_PATH": {Files: texts{"handler.ts": logging(optional(`"above"`) + "," + optional(`"onpath"`))}},
		"package.json": {Files: texts{
			"handler.ts":                     logging(optional(`"main"`) + "," + optional(`"replaced"`)),
			"package.json":                   `{"browser": {"replaced": "` + toRoot + `OUT/lib/index.js"}, "scripts": {"prepare": "touch OUT/ran"}}`,
			"node_modules/main/package.json": `{"main": "` + toRoot + `OUT/lib/index.js"}`,
		}},
		"tsconfig.json": {Files: texts{
			"handler.ts": `import { a } from "./a";` + logging("a,"+optional(`"alias"`)), "a.tsx": "export const a = <b />",
			"tsconfig.json": `{"extends": "OUT/settings.json", "compilerOptions": {"paths": {"alias": ["OUT/lib/index.js"]}}}`,
		}},
		"the environment": {Files: texts{"handler.ts": `import t from "/proc/self/environ" with { type: "bytes" };` + logging("t")}, Says: unresolved},
		"a source map":    {Files: texts{"handler.js": logging("1") + "//# sourceMappingURL=file://OUT/private.map"}},
	}
}
