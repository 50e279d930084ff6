//go:build sdks

package hosttest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testkit/compiled"
)

// The order in a workflow's function is that of 0.7, whose journals a rebuilt plugin may replay.
func TestTypeScriptTicksWaitForPromisesOnlyInSteps(t *testing.T) {
	const script = `
		import { workflow } from "parley";
		async function first() {
			const seen = [];
			process.nextTick(() => seen.push("tick"));
			await null;
			return seen[0] ?? "promise";
		}
		export default workflow(async (w) => [await first(), await w.step("a", first), await first()].join());`
	x, source := newRig(t), t.TempDir()
	x.check(os.WriteFile(filepath.Join(source, "handler.js"), []byte(script), 0o600))
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), source)
	x.host()
	x.start("job", "{}")
	x.await("job", `completed: "tick,promise,tick"`)
}

// Of two branches, the one that needs fewer promise jobs makes its call first, and a journal is matched by order.
func TestTypeScriptWorkflowsKeepTheirCountsOfPromiseJobs(t *testing.T) {
	x := newRig(t)
	source, err := filepath.Abs("testdata/jobcounts")
	x.check(err)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), source)
	x.host()
	x.start("job", "{}")
	x.await("job", `completed: []`)
}
