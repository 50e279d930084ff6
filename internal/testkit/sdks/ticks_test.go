//go:build sdks

package sdks

import "testing"

// The cases that Node can run too are in testdata/differential/cases/ticks.txt.
func TestTypeScriptTicksRunInTheirScopeDuringAStatement(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `
		import { AsyncLocalStorage } from "node:async_hooks";
		const storage = new AsyncLocalStorage();
		export default async (_, unit) => {
			const seen = [];
			const tick = () => process.nextTick(() => seen.push(String(storage.getStore())));
			for (const statement of [() => unit.query("TABLE a"), () => unit.sql` + "`TABLE a`" + `]) {
				storage.run("scoped", tick);
				tick();
				await statement();
				seen.push("rows");
			}
			throw new Error(seen.join(" "));
		};`})
	if err != nil {
		t.Fatal(err)
	}
	wantSQLOutcomes(t, wasm, "scoped undefined rows scoped undefined rows")
}
