//go:build sdks

package sdks

import (
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
)

// slowDatabase has the table slow, whose 20 rows outlast several waits of a guest, and the table hung.
type slowDatabase struct{ running atomic.Int32 }

func (d *slowDatabase) Query(ctx context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	d.running.Add(1)
	defer d.running.Add(-1)
	switch s.Text {
	case "TABLE hung":
		<-ctx.Done()
	case "TABLE slow":
		for range 20 {
			<-time.After(5 * time.Millisecond)
			if err := s.Overflow(ctx, [][]byte{[]byte("x")}); err != nil {
				return nil, err
			}
		}
	}
	return &model.SQLResult{Columns: []model.SQLColumn{{Name: "a", Type: 25}}}, ctx.Err()
}

func wantSQLOutcomes(t *testing.T, wasm []byte, want string) {
	t.Helper()
	p := load(t, wasm, guest.Options{Capabilities: []guest.Capability{guest.ToDatabase + "shop"}, Limits: guest.Limits{Time: 20 * time.Second}})
	db, unit := &slowDatabase{}, &model.Unit{ID: 1, Messages: []broker.Message{plain("", "")}}
	s := p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: db}).Settlement
	if !strings.Contains(s.FailText, want) || db.running.Load() != 0 {
		t.Errorf("got %q, want %q; %d statements are still running", s.FailText, want, db.running.Load())
	}
}

func TestAContextCancelsItsStatement(t *testing.T) {
	t.Parallel()
	wasm, err := os.ReadFile(compiled.PluginFile(t, "testdata/sqlcancel"))
	if err != nil {
		t.Fatal(err)
	}
	wantSQLOutcomes(t, wasm, "[20 20 20 context deadline exceeded context canceled], committed: false")
}

func TestASignalCancelsItsStatement(t *testing.T) {
	t.Parallel()
	wasm, err := compileScript(t, map[string]string{"handler.js": `
		import { EventEmitter, once } from "node:events";
		import { pool } from "parley/pg";
		export default async (message, unit) => {
			const outcome = (promise) => promise.then((rows) => rows.length, (error) => error.name);
			const count = (text, signal) => outcome(unit.query(text, [], { signal }));
			const controller = new AbortController();
			const outcomes = await Promise.all([count("TABLE slow", controller.signal), count("TABLE slow"), count("TABLE slow", controller.signal)]);
			const hung = count("TABLE hung", controller.signal);
			outcomes.push(await count("TABLE slow", AbortSignal.timeout(50)));
			controller.abort();
			outcomes.push(await hung, await outcome(pool(unit).query({ text: "TABLE hung", query_timeout: 50 })));

			const emitter = new EventEmitter();
			const events = ["a", "b"].map((name) => outcome(once(emitter, name, { signal: AbortSignal.timeout(10) })));
			emitter.emit("a", 1, 2);
			outcomes.push(...(await Promise.all(events)), emitter.eventNames().length);

			count("TABLE hung", new AbortController().signal);
			throw new Error(outcomes.join(" "));
		};`})
	if err != nil {
		t.Fatal(err)
	}
	wantSQLOutcomes(t, wasm, "20 20 20 TimeoutError AbortError TimeoutError 2 AbortError 0")
}
