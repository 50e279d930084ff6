//go:build sdks

package sdks

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// wantLogged fails unless an attempt committed, and logged one line for each text.
func wantLogged(t *testing.T, r host.Result, texts ...string) {
	t.Helper()
	if r.Settlement.Verdict != model.VerdictCommit || len(r.Logs) != len(texts) {
		t.Fatalf("logged %v, want a commit with %q; failure: %s", r.Logs, texts, r.Settlement.FailText)
	}
	for i, text := range texts {
		if !strings.Contains(r.Logs[i].Text, text) {
			t.Errorf("logged %q, want %q in it", r.Logs[i].Text, text)
		}
	}
}

func TestTypeScriptLeftovers(t *testing.T) {
	t.Parallel()
	const dir = "testdata/typescript/leftovers"
	mock := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/late" {
			t.Error("a timer made a call in another attempt")
		}
		_, _ = io.WriteString(w, r.URL.Path)
	})
	p, api := loadCaller(t, dir, mock, guest.Options{Limits: guest.Limits{Memory: 32 << 20}})
	do := func(verb string) host.Result { return run(t, p, plain(verb, api)) }
	scenario := func(name string, steps func(t *testing.T)) {
		p.CloseIdle(0)
		t.Run(name, steps)
	}

	scenario("a timer fires during a later attempt", func(t *testing.T) {
		wantLogged(t, do("cache"))
		wantSent(t, do("readLater"), "expired")
		wantSent(t, do("attempts"), "3")
	})
	scenario("an overdue timer fires before the handler, also without the capability clock", func(t *testing.T) {
		confined := loadCallerOf(t, dir, api, guest.Options{Confined: true, Capabilities: []guest.Capability{"queue:own"}})
		for _, step := range []struct {
			verb, want string
			after      time.Duration
		}{{"cacheLong", "", 0}, {"read", "cached", 59 * time.Minute}, {"read", "expired", 61 * time.Minute}, {"cacheLong", "", 2 * time.Hour}, {"clear", "", 2 * time.Hour}, {"read", "cached", 4 * time.Hour}} {
			unit := &model.Unit{ID: 1, Messages: []broker.Message{plain(step.verb, "")}}
			now := func() time.Time { return instant.Add(step.after) }
			wantSent(t, confined.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, Now: now}), step.want)
		}
	})
	scenario("a timer neither sends in another attempt nor fails it", func(t *testing.T) {
		do("sendLater")
		r := do("readLater")
		wantSent(t, r, "expired")
		wantLogged(t, r, "HostError at handler.ts:33")
	})
	scenario("a timer makes no call in another attempt", func(t *testing.T) {
		do("fetchLater")
		wantLogged(t, do("readLater"), "the fetch at handler.ts:11 was made by a timer", "was not sent")
	})
	scenario("a handler can wait for a timer of an earlier attempt", func(t *testing.T) {
		wantSent(t, do("throttled"), "/throttled")
		wantSent(t, do("throttled"), "/throttled")
		wantSent(t, do("attempts"), "3")
	})
	scenario("work that is not awaited is finished", func(t *testing.T) {
		wantSent(t, do("forEachSleep"), "aundefined|bundefined")
		wantLogged(t, do("readLater"))
	})
	scenario("an aborted call costs nothing", func(t *testing.T) {
		wantLogged(t, do("abort"))
		wantSent(t, do("attempts"), "2")
	})
	for _, verb := range []string{"prefetch", "prefetchAndReject", "prefetchAndPostpone"} {
		scenario("a cached promise works after "+verb, func(t *testing.T) {
			if settled := fmt.Sprint(do(verb).Settlement); strings.Contains(settled, "discard") {
				t.Errorf("the request to discard the instance shows in %q", settled)
			}
			wantSent(t, do("token"), "/token")
		})
	}
	scenario("timers do not use up the memory", func(t *testing.T) {
		for range 40 {
			wantLogged(t, do("hoard"))
		}
	})
	scenario("timers do not pile up", func(t *testing.T) {
		do("flood")
		wantSent(t, do("attempts"), "2")
		do("flood")
		wantSent(t, do("attempts"), "1")
	})
}

func TestTypeScriptLeftoversStayOutOfLaterFiles(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{
		"plugin.yaml": "name: files\nfiles: [rates.txt]\n", "rates.txt": "packed",
		"handler.js": `import fs from "node:fs";
			const sleep = (ms) => new Promise((resolve) => setTimeout(() => resolve(), ms));
			const said = (call) => { try { return String(call()) } catch (error) { return error.code } };
			const read = (name) => said(() => fs.readFileSync(name));
			let seen, turn;
			const verbs = {
				leave(delay) {
					const fd = fs.openSync("/tmp/own", "w");
					const writes = [() => fs.writeFileSync("/tmp/report", "old"), () => fs.mkdirSync("report"), () => fs.writeSync(fd, "old")];
					sleep(delay).then(() => { seen = [...writes.map(said), read("/tmp/own"), read("rates.txt")] });
				},
				async next() {
					fs.writeSync(fs.openSync("/tmp/own", "w"), "new");
					await sleep(200);
					return [read("/tmp/report"), read("report"), read("/tmp/own"), seen].join(" ");
				},
				async throttled() { await turn; fs.writeFileSync("/tmp/own", "mine"); turn = sleep(100); return read("/tmp/own") },
			};
			export default async (message, unit) => unit.send("own", (await verbs[message.type](message.text())) ?? "");`,
	})
	if err != nil {
		t.Fatal(err)
	}
	p := load(t, wasm, guest.Options{})
	for _, delay := range []string{"0", "100"} { // before the next handler, and during it
		run(t, p, plain("leave", delay))
		wantSent(t, run(t, p, plain("next", "")), "ENOENT ENOENT new EACCES,EACCES,EACCES,EACCES,packed")
	}
	for range 2 {
		wantSent(t, run(t, p, plain("throttled", "")), "mine")
	}
}
