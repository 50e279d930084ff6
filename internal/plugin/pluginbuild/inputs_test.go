//go:build sdks

package pluginbuild

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// None of these builds succeeds, and the fix is outside the plugin's folder.
func TestInputsOfAFailedBuild(t *testing.T) {
	const crate = "[package]\nname = \"p\"\nversion = \"0.1.0\"\nedition = \"2021\"\n"
	for language, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"TypeScript": {
			map[string]string{"p/handler.ts": `import "../my lib/a"`, "my lib/a.ts": `import "../new/b"; import "zod"`, "tsconfig.json": "{}"},
			[]string{"my lib/a.ts", "new", "node_modules/zod", "tsconfig.json"},
		},
		"TypeScript settings": {
			map[string]string{
				"p/handler.ts":     `import "./missing"`,
				"p/tsconfig.json":  "{\n// \"extends\": \"./old\",\n\"x\": \"@/*\", \"extends\": /* a */ [\"../my config/a\", \"@team/base\",], }",
				"my config/a.json": `{"extends": "./new.json"}`, "node_modules/@team/base/tsconfig.json": `{"extends": "./strict"}`,
			},
			[]string{"my config/a.json", "my config/new.json", "node_modules/@team/base/strict.json", "tsconfig.json"},
		},
		"Go": {
			map[string]string{"go.mod": "module m\ngo 1.24", "p/main.go": `package main; import (_ "m/lib"; _ "parley/sdk")`, "lib/a.go": `package lib; import _ "m/new"`},
			[]string{"go.mod", "lib", "lib/a.go", "new"},
		},
		"C": {
			map[string]string{"p/main.c": `#include "../lib/a.h"`, "lib/a.h": `#include "new.h"`},
			[]string{"lib/a.h", "lib/new.h"},
		},
		"Rust": {
			map[string]string{"p/Cargo.toml": crate, "p/src/lib.rs": `#[path = "../../my lib/a.rs"] mod a;`, "my lib/a.rs": "fn f() { x }"},
			[]string{"my lib/a.rs"},
		},
		"AssemblyScript": {
			map[string]string{"p/package.json": "{}", "p/index.ts": `import { x } from "../lib/a";`},
			[]string{"lib/a.ts"},
		},
	} {
		dir := folder(t, c.files)
		_, report, err := CompileAndReport(t.Context(), filepath.Join(dir, "p"))
		inputs := report.Inputs
		for _, want := range c.want {
			if err == nil || !slices.Contains(inputs, filepath.Join(dir, want)) {
				t.Errorf("%s: want an error and the input %s, got %v and %q", language, want, err, inputs)
			}
		}
	}
}

// parley dev builds again when one of the inputs changes, so they must have what repairs the failure.
func TestAFailedRustDependencyNamesItsCauseAndItsRepair(t *testing.T) {
	t.Parallel()
	manifest := func(name, more string) string {
		return "[package]\nname = \"" + name + "\"\nversion = \"0.1.0\"\n" + more
	}
	for _, c := range []struct{ file, content, says, repair string }{
		{"near/src/lib.rs", "pub mod missing;", "file not found", "near/src"},
		{"near/src/lib.rs", "fn f() { x }", "cannot find value", "near/Cargo.toml"},
		{"far/Cargo.toml", manifest("far", "edition 2021\n"), "`=`", "far/Cargo.toml"},
		{"far/Cargo.toml", manifest("far", "edition = \"1999\"\n"), "1999", "far/Cargo.toml"},
	} {
		files := map[string]string{
			"p/Cargo.toml": manifest("p", "[lib]\ncrate-type = [\"cdylib\"]\n[dependencies]\nnear = { path = \"../near\" }\n"), "p/src/lib.rs": "",
			"near/Cargo.toml": manifest("near", "[dependencies]\nfar = { path = \"../far\" }\n"), "near/src/lib.rs": "",
			"far/Cargo.toml": manifest("far", ""), "far/src/lib.rs": "",
		}
		files[c.file] = c.content
		dir := folder(t, files)
		_, report, err := CompileAndReport(t.Context(), filepath.Join(dir, "p"))
		if err == nil || !strings.Contains(err.Error(), c.says) || !slices.Contains(report.Inputs, filepath.Join(dir, c.repair)) {
			t.Errorf("%q: want an error with %q and the input %s, got %v and %q", c.content, c.says, c.repair, err, report.Inputs)
		}
	}
}
