//go:build sdks

package sdks

import (
	"context"
	"os"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
)

// leftWork is what a failed attempt leaves behind, after an attempt that commits if before is set.
type leftWork struct {
	before, verb string
	isHarmless   bool
}

// checkFailedWork ends an attempt in each way that spares a warm instance. The next attempt must see none of its work run.
func checkFailedWork(t *testing.T, wasm []byte, cases []leftWork) {
	endings := map[string]model.Verdict{"error": model.VerdictRollback, "postpone": model.VerdictPostpone, "deadLetter": model.VerdictDeadLetter}
	p := load(t, wasm, guest.Options{Instances: guest.Warm, Capabilities: []guest.Capability{guest.ToDatabase + "shop"}})
	attempt := func(verb, ending string) host.Result {
		unit := &model.Unit{ID: 1, Messages: []broker.Message{plain(verb, ending)}}
		return p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: &slowDatabase{}, IsLastAttempt: neverLast})
	}
	for _, c := range cases {
		for ending, verdict := range endings {
			t.Run(c.before+" "+c.verb+" "+ending, func(t *testing.T) {
				p.CloseIdle(0)
				wantSent(t, attempt(c.before, ""), "")
				if s := attempt(c.verb, ending).Settlement; s.Verdict != verdict {
					t.Fatalf("the verdict is %d, want %d: %s", s.Verdict, verdict, s.FailText)
				}
				wantSent(t, attempt("look", ""), map[bool]string{true: "attempt 3, late 0", false: "attempt 1, late 0"}[c.isHarmless])
			})
		}
	}
}

func neverLast(context.Context, *model.Unit) bool { return false }

func TestTypeScriptFailedWorkRunsInNoOtherAttempt(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `
		import { DeadLetter, Postpone } from "parley";
		let attempts = 0, late = 0;
		const tasks = [], work = () => late++;
		const drain = () => tasks.splice(0).forEach((task) => task());
		const verbs = {
			timer: () => setTimeout(work, 10),
			interval: () => setInterval(work, 10),
			immediate: () => setImmediate(work),
			startPool: () => setInterval(drain, 10),
			startBatch: () => setTimeout(drain, 60_000),
			pool: () => tasks.push(work),
			listener: () => AbortSignal.timeout(10).addEventListener("abort", work),
			onabort: () => (AbortSignal.timeout(10).onabort = work),
			combined: () => AbortSignal.any([AbortSignal.timeout(10)]).addEventListener("abort", work),
			cleared: () => clearInterval(setInterval(work, 10)),
			unheard() {
				const signal = AbortSignal.any([AbortSignal.timeout(10)]);
				signal.addEventListener("abort", work);
				signal.removeEventListener("abort", work);
			},
		};
		export default async (message, unit) => {
			attempts++;
			verbs[message.type]?.();
			const failure = { error: new Error("on purpose"), postpone: new Postpone(), deadLetter: new DeadLetter("Rejected") }[message.text()];
			if (failure) throw failure;
			if (message.type !== "look") return;
			await new Promise((resolve) => setTimeout(resolve, 50));
			unit.send("own", "attempt " + attempts + ", late " + late);
		};`})
	if err != nil {
		t.Fatal(err)
	}
	checkFailedWork(t, wasm, []leftWork{
		{verb: "timer"},
		{verb: "interval"},
		{verb: "immediate"},
		{verb: "listener"},
		{verb: "onabort"},
		{verb: "combined"},
		{before: "startPool", verb: "pool"},
		{before: "startBatch", verb: "pool"},
		{verb: "nothing", isHarmless: true},
		{verb: "cleared", isHarmless: true},
		{before: "unheard", verb: "unheard", isHarmless: true},
	})
}

func TestGoFailedWorkRunsInNoOtherAttempt(t *testing.T) {
	t.Parallel()
	wasm, err := os.ReadFile(compiled.PluginFile(t, "testdata/goroutines"))
	if err != nil {
		t.Fatal(err)
	}
	checkFailedWork(t, wasm, []leftWork{
		{verb: "goroutine"},
		{before: "startPool", verb: "pool"},
		{verb: "nothing", isHarmless: true},
		{verb: "transaction", isHarmless: true},
		{verb: "afterFunc"},
		{verb: "reset"},
		{verb: "stopped", isHarmless: true},
		{verb: "channel", isHarmless: true},
	})
}
