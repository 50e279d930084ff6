//go:build sdks

package pluginbuild

import "testing"

// TestMistakes: each compiler's error has its place, also where it is told to use colors.
func TestMistakes(t *testing.T) {
	for name, value := range map[string]string{"CI": "true", "CARGO_TERM_COLOR": "always", "FORCE_COLOR": "1", "CLICOLOR_FORCE": "1"} {
		t.Setenv(name, value)
	}
	refused(t, folder(t, map[string]string{
		"Cargo.toml": "[package]\nname = \"p\"\nversion = \"0.1.0\"\nedition = \"2021\"\n[lib]\ncrate-type = [\"cdylib\"]\n",
		"src/lib.rs": "pub fn f() -> i32 {\n    x\n}\n",
	}), "src/lib.rs:2:5: error[E0425]: cannot find value `x`")
	refused(t, folder(t, map[string]string{
		"Cargo.toml": "[package]\nname = \"p\"\nversion = \"0.1.0\"\nedition = \"2021\"\n",
		"src/lib.rs": "",
	}), `Cargo.toml needs crate-type = ["cdylib"]`)
	refused(t, folder(t, map[string]string{"main.zig": "export fn f() i32 {\n    return x;\n}\n"}), "main.zig:2:12: error: use of undeclared identifier 'x'")
	refused(t, folder(t, map[string]string{"other.zig": ""}), "neither main.zig nor src/main.zig")
	refused(t, folder(t, map[string]string{"asconfig.json": "{}", "package.json": "{}"}), `asconfig.json needs "entries"`)
	refused(t, folder(t, map[string]string{"package.json": "{}"}), "no asconfig.json, assembly/index.ts or index.ts")
	refused(t, folder(t, map[string]string{"package.json": "{}", "index.ts": "export function f(): i32 {\n  return x;\n}\n"}), "Cannot find name 'x'", "index.ts(2,10)")
}

// TestCLibrary: a plugin that includes a header of the C library is compiled with it.
func TestCLibrary(t *testing.T) {
	dir := folder(t, map[string]string{"main.c": `#include <stdlib.h>
__attribute__((export_name("parley_handle"))) int handle(void) { return malloc(100) == NULL; }
`})
	if _, err := Compile(t.Context(), dir); err != nil {
		t.Error(err)
	}
}
