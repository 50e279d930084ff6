//go:build sdks

package sdks

import (
	"testing"

	"parley/host/guest"
)

// The results are Node 20's. Later versions lack most of these members, so the differential test cannot cover them.
func TestTypeScriptHasDeprecatedNodeMembersWithoutWarnings(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `
		import url from "node:url";
		import util from "node:util";
		const values = [[], true, Buffer.of(), new Date(0), new Error(), () => {}, null, 1, /a/, "", Symbol(), undefined, Uint8Array.of()];
		const kinds = "Array Boolean Buffer Date Error Function Null NullOrUndefined Number Object Primitive RegExp String Symbol Undefined".split(" ");
		export default (_, unit) => {
			unit.send("own", kinds.map((kind) => values.flatMap((value, i) => (util["is" + kind](value) ? [i] : []))).join(" "));
			unit.send("own", [util._extend({}, { a: 1 }).a, url.resolve("http://a/b/c", "../d"), url.format("http://a")].join(" "));
		};`})
	if err != nil {
		t.Fatal(err)
	}
	result := run(t, load(t, wasm, guest.Options{}), plain("", ""))
	wantSent(t, result, "0 1 2 3 4 5 6 6,11 7 0,2,3,4,8,12 1,6,7,9,10,11 8 9 10 11|1 http://a/d http://a/")
	if len(result.Logs) > 0 {
		t.Errorf("it logged %v", result.Logs)
	}
}
