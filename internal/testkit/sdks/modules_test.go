//go:build sdks

package sdks

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/host/pluginbuild"
)

func compileScript(t *testing.T, files map[string]string) ([]byte, error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return pluginbuild.Compile(t.Context(), dir)
}

func TestTypeScriptModuleHasOnlyWhatItUses(t *testing.T) {
	t.Parallel()
	traces := map[string]string{"Buffer": "readBigUInt64BE", "DOMParser": "normalizeLineEndings", "process": "emitWarning", "zlib": "incorrect header check"}
	for _, c := range []struct{ script, has string }{
		{`import * as zlib from "zlib"; export default () => [zlib, typeof DOMParser, typeof Buffer !== "undefined" && Buffer.from(""), process.env.NODE_ENV]`, ""},
		{`export default () => [Buffer.from(process.env.A), new DOMParser()]`, "Buffer DOMParser process"},
		{`export { gunzipSync as default } from "node:zlib"`, "Buffer zlib"},
	} {
		wasm, err := compileScript(t, map[string]string{"handler.js": c.script, "package.json": `{"browser": {"zlib": false}}`})
		if err != nil {
			t.Fatal(err)
		}
		for name, trace := range traces {
			if got := bytes.Contains(wasm, []byte(trace)); got != strings.Contains(c.has, name) {
				t.Errorf("%s: has %s: %v", c.script, name, got)
			}
		}
		if bytes.Contains(wasm, []byte("parley-typescript")) {
			t.Errorf("%s: the module has the path of the toolchain, so its digest depends on the machine", c.script)
		}
	}
}

func TestTypeScriptNamesAMissingMemberOfANodeModule(t *testing.T) {
	t.Parallel()
	const want = `handler.js:1:10: imports createSign from the Node module "crypto"`
	if _, err := compileScript(t, map[string]string{"handler.js": `import { createSign } from "crypto"; export default createSign;`}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
