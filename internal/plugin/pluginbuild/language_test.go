package pluginbuild

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/tier"
)

func folder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name), text)
	}
	return dir
}

func refused(t *testing.T, dir string, want ...string) {
	t.Helper()
	_, err := Compile(t.Context(), dir)
	if !errors.Is(err, broker.ErrInvalid) || strings.Contains(err.Error(), "\n") {
		t.Fatalf("got %v, want ErrInvalid on one line", err)
	}
	for _, part := range want {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want it with %q", err, part)
		}
	}
}

// TestMissingToolchains: a folder is known by what is in it, and what is missing comes with the command that installs it.
func TestMissingToolchains(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for _, c := range []struct{ file, what, install string }{
		{"Cargo.toml", "a plugin in Rust needs cargo", "`apt-get install cargo libstd-rust-dev-wasm32 lld`"},
		{"main.c", "a plugin in C needs clang and lld", "`apt-get install clang lld`"},
		{"src/main.zig", "a plugin in Zig needs zig 0.15", "`micromamba install -c conda-forge zig=0.15`"},
		{"asconfig.json", "a plugin in AssemblyScript needs asc", "`npm install --global assemblyscript`"},
		{"handler.ts", "needs Node.js 26 or later", "`nvm install 26`"},
		{"src/handler.js", "needs Node.js 26 or later", "`nvm install 26`"},
		{"main.go", "there is no go command on PATH", "`micromamba install -c conda-forge go`"},
	} {
		refused(t, folder(t, map[string]string{c.file: ""}), c.what, c.install)
	}
}

// TestAssemblyScriptMayHaveAHandlerFile: a folder that built with asc before there was TypeScript still does.
func TestAssemblyScriptMayHaveAHandlerFile(t *testing.T) {
	for files, want := range map[string]string{
		"package.json":                      "typescript",
		"package.json index.ts parley.d.ts": "typescript",
		"package.json index.ts":             "assemblyscript",
		"package.json assembly/index.ts":    "assemblyscript",
		"asconfig.json":                     "assemblyscript",
	} {
		content := map[string]string{"handler.ts": ""}
		for name := range strings.FieldsSeq(files) {
			content[name] = ""
		}
		if got := Language(folder(t, content)); got != want {
			t.Errorf("handler.ts with %s: got %s, want %s", files, got, want)
		}
	}
}

// TestMistakesInC: an error has its place, and a refused call that nobody looks at is one.
func TestMistakesInC(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	sdk, err := os.ReadFile("../../../sdk/c/parley.h")
	if err != nil {
		t.Fatal(err)
	}
	const head = "#include \"parley.h\"\nstatic int32_t handle(void) {\n"
	for text, want := range map[string]string{
		"\treturn commit;\n": "main.c:3:9: error: use of undeclared identifier 'commit'",
		"\tparley_timer_cancel(PARLEY_NONE);\n\treturn 0;\n": "main.c:3:2: error: ignoring return value",
		"\treturn missing_function();\n":                     "main.c:3:9: error: implicit declaration of function 'missing_function'",
	} {
		refused(t, folder(t, map[string]string{"main.c": head + text + "}\nPARLEY_HANDLER(handle)\n", "parley.h": string(sdk)}), want)
	}
	refused(t, folder(t, map[string]string{"main.c": "int other(void);\n__attribute__((export_name(\"parley_handle\"))) int h(void) { return other(); }\n"}), "undefined symbol: other")
}

func TestComplaint(t *testing.T) {
	failed := errors.New("exit status 1")
	for said, want := range map[string]string{
		"":                              "exit status 1",
		"something\nelse\n":             "something; else",
		"a\nx.c:1: error: b\n ^":        "x.c:1: error: b",
		strings.Repeat("error: x\n", 6): "error: x; error: x; error: x; error: x; and 2 lines more",
	} {
		if got := complaint(said, complaintsC, failed); got != want {
			t.Errorf("%q: got %q, want %q", said, got, want)
		}
	}
}
