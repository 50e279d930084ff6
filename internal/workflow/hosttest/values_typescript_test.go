//go:build sdks

package hosttest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"parley/internal/model/convert"
	"parley/internal/testkit/compiled"
)

func TestTypeScriptValuesAndErrors(t *testing.T) {
	x := newRig(t)
	source := t.TempDir()
	x.check(os.CopyFS(source, os.DirFS("../testdata/values")))
	x.check(os.CopyFS(source, fstest.MapFS{"node_modules/vendor/index.js": {
		Data: []byte("export class Result { rowCount = 1; _parsers = [String]; #next; get next() { return this.#next } }"),
	}}))
	secret := filepath.Join(t.TempDir(), "key")
	x.check(os.WriteFile(secret, []byte("a secret value"), 0o600))
	remote := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer remote.Close()
	plugin := fmt.Sprintf("source: %q, secrets: {KEY: %q}, limits: {http_request: 1KiB, http_time: 20ms}", source, "file:"+secret)
	plugin += fmt.Sprintf(", on_unavailable: fail, capabilities: [clock, random, queue:kids, queue:out, %q]", "http:"+remote.URL)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, %s}, {name: k, queue: kids, %[2]s}]", compiled.Dir(), plugin)
	x.host()

	const declined = `declined,2,***,CardError,no funds,RangeError"`
	for id, want := range map[string]string{
		"strings":  `["string 9400111899223197428490","string null","string ","object 1","number 7"]`,
		"integers": `["bigint 9223372036854775807","number 100000000000000000000","number 1152921504606847000"]`,
		"dates":    `[true,"string","string",1577836800000,2020,"bigint","2020-01-01T00:00:00.000Z"]`,
		"lossy":    "completed: []",
		"hidden":   `[[1],true,true,0,false,["name"]]`,
		"ownTest":  `[true,true,true,false]`,
		"harmless": `{"empty":{},"url":"a:b"}`,
		"library":  `[[{"rowCount":1},[1]],["getter next,at value[0]","properties count,at value[1]","its count","undefined"]]`,
		"members":  `[[429,{"retry-after":"7"}],[500,{"retry-after":"7"}]]`,
		"set":      `InvalidResult: step "tags": a Set cannot be written as JSON; convert it to an array (at value.tags)`,
		"result":   "InvalidResult: before its first step: a Map cannot",
		"undo":     `failed: step "charge" failed: CardError at handler.ts:`,
		"step":     `"StepFailed,` + declined,
		"fatal":    `"StepFailed,declined,2,***,Fatal,stop,CardError"`,
		"workflow": `"ChildFailed,` + declined,
		"job":      `"ChildFailed,` + declined,
		"dead":     `["NoStock","InvalidResult","InvalidValue"]`,
		"slow":     "limits.http_time",
		"denied":   "lacks the capability http:https://127.0.0.1",
		"limit":    "limits.http_request is 1024",
	} {
		x.start(id, fmt.Sprintf("%q", remote.URL))
		x.ends(id, want)
	}
	x.startText("input", "12345")
	x.ends("input", `"string 12345"`)

	x.start("plain", `"12345"`)
	job := x.ends("plain", "completed: 12345")
	x.equal("the result in JSON", string(convert.Job("in", &job).Result), `"12345"`)
}
