//go:build sdks && long

package sdks

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/s3test"
	"parley/sdk/parleytest"
)

// TestTypeScriptFormats: packages for documents, images and data give Node's results within the default limits. Each gets a plugin of its
// own, because what one package makes the build add would help the others.
func TestTypeScriptFormats(t *testing.T) {
	dir := withPackages(t, "testdata/vendors/formats")
	runNode(t, dir, "inputs.js")
	cases, err := os.ReadDir(filepath.Join(dir, "cases"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range cases {
		name := strings.TrimSuffix(file.Name(), ".js")
		t.Run(name, func(t *testing.T) {
			putFile(t, dir, "handler.js", fmt.Appendf(nil, `import run from "./cases/%s.js"; import { serve } from "./serve.js"; export default serve(run);`, name))
			p, inputs := loadCaller(t, dir, http.FileServer(http.Dir(filepath.Join(dir, "inputs"))), guest.Options{})
			r := run(t, p, plain("", inputs))
			if len(r.Settlement.Effects) == 0 {
				t.Fatalf("the attempt failed: %s %v", r.Settlement.FailText, r.Logs)
			}
			var result []byte
			for _, sent := range r.Settlement.Effects {
				result = append(result, sent.Message.Body...)
			}
			runNode(t, dir, "compare.js", name, putFile(t, dir, "result", result))
		})
	}
}

const objectsConfig = `
queues: [{name: objects, jobs: {}}]
plugins:
  - {name: objects, source: objects.wasm, queue: objects, capabilities: ["http:%s", "http:%s"], env: %s}
`

// TestTypeScriptObjects: a workflow that sets no limit moves real files with the vendors' clients.
func TestTypeScriptObjects(t *testing.T) {
	dir, store := withPackages(t, "testdata/vendors/objects"), s3test.Start(t)
	api := httptest.NewServer(uploadMock())
	t.Cleanup(api.Close)
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	binary, err := compiled.Parley(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PARLEY_BINARY", binary)
	putFile(t, dir, "objects.wasm", wasm)
	env, _ := json.Marshal(store.Env())
	dev := parleytest.Start(t, parleytest.Options{Config: putFile(t, dir, "parley.yaml", fmt.Appendf(nil, objectsConfig, store.URL, api.URL, env))})
	do := func(verb, key string) (result string) {
		job := dev.StartJob("objects", "", map[string]string{"verb": verb, "bucket": s3test.Bucket, "key": key, "api": api.URL})
		// Result gives a step only a minute, which a busy machine exceeds.
		wait, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, dev.URL+"/v1/queues/objects/jobs/"+job.ID+"/wait?wait=5m", nil)
		wait.Header.Set("Authorization", "Bearer "+dev.Token)
		if ended, err := http.DefaultClient.Do(wait); err == nil {
			_ = ended.Body.Close()
		}
		job.Result(&result)
		t.Log(verb, result)
		return result
	}

	contract := runNode(t, dir, "contract.js")
	store.Put(t, "contract.pdf", contract)
	got, want := store.Get(t, do("stamp", "contract.pdf")), runNode(t, dir, "contract.js", "stamped")
	if len(contract) < 3e6 || len(want) <= len(contract) || string(got) != string(want) {
		t.Errorf("a PDF of %d bytes has %d with its stamps, and differs from Node's, which has %d", len(contract), len(got), len(want))
	}

	var report []byte
	for i := range 16 * 12 {
		report = append(report, numberedPiece(i)...)
	}
	store.Put(t, "report.bin", report)
	for _, verb := range []string{"copyFile", "copyStream", "copyBytes", "copyInParts"} {
		if got := store.Get(t, do(verb, "report.bin")); string(got) != string(report) {
			t.Errorf("%s stored %d bytes that differ from the %d of the original", verb, len(got), len(report))
		}
	}
	if got, want := do("hash", "report.bin"), fmt.Sprintf("%x", sha256.Sum256(report)); got != want {
		t.Errorf("a piped hash is %s, want %s", got, want)
	}
	for _, verb := range []string{"postForm", "postFormData", "postFormStream", "postFormBuffer"} {
		if got, want := do(verb, "report.bin"), "12 MiB, EOF, sized: true"; got != want {
			t.Errorf("%s: the server got %q, want %q", verb, got, want)
		}
	}
}
