package build

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testkit/tier"
)

func TestAProgramWithoutTheSDKIsACommand(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	for program, want := range map[string]bool{
		"func main() { println() }":      true,
		"func main() {\n\t// nothing\n}": false,
		"func main() { println() }\n\n//go:wasmexport parley_handle\nfunc handle() int32 { return 0 }": false,
	} {
		wasm, err := Compile(t.Context(), files(t, map[string]string{"main.go": "package main\n\n" + program}))
		if got := bytes.Contains(wasm, []byte("\x06_start\x00")); err != nil || got != want {
			t.Errorf("%s: is a command: %v, %v", program, got, err)
		}
	}
}

func usingNetHTTP(body string) string {
	return "package main\n\nimport \"net/http\"\n\nfunc extra() []byte { " + body + " }\n"
}

func TestOnlyAPluginThatSendsRequestsGetsTheHook(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	dir := files(t, map[string]string{"main.go": source, "extra.go": usingNetHTTP("return []byte(http.MethodGet)")})
	if bytes.Contains(build(t, dir), []byte("parley/sdk/http.")) {
		t.Error("a plugin that uses a constant has it")
	}
}

func TestAToolchainInTheModuleCacheGivesTheSameBytes(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	sources := map[string]string{"main.go": source, "extra.go": usingNetHTTP(`_, _ = http.Get(""); return nil`)}
	want := build(t, files(t, sources))
	if !bytes.Contains(want, []byte("parley/sdk/http.")) {
		t.Error("the plugin lacks the hook")
	}
	goroot, err := new(toolchain).run(t.Context(), ".", "env", "GOROOT")
	if err != nil {
		t.Fatal(err)
	}
	cache := t.TempDir()
	downloaded := filepath.Join(cache, "toolchain")
	if err := os.Symlink(string(bytes.TrimSpace(goroot)), downloaded); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOMODCACHE", cache)
	t.Setenv("GOROOT", downloaded)
	if !bytes.Equal(build(t, files(t, sources)), want) {
		t.Error("the bytes differ")
	}
}
