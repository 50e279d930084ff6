//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/sdk/parleytest"
)

const conversingConfig = `
queues: [{name: test, on_dead_letter: end}, {name: echo, on_dead_letter: end}]
services: [{name: Test, queue: test}, {name: Echo, queue: echo, contracts: [DEFAULT]}]
topics: [{name: events, subscriptions: [{name: north, rules: [{name: r, sql: "region = 'north'"}]}]}]
plugins: [{name: echo, queue: echo, source: %q}]
`

func TestFixturesPublishAndHoldADialog(t *testing.T) {
	binary, err := compiled.Parley(t.Context())
	must(t, err)
	t.Setenv("PARLEY_BINARY", binary)
	module := filepath.Join(t.TempDir(), "echo.wasm")
	must(t, os.WriteFile(module, compiled.Plugin(t, "../../../plugins/examples/echo"), 0o600))
	configIn := func(folder string) string {
		file := filepath.Join(folder, "conversing.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, conversingConfig, module), 0o600))
		return file
	}
	for _, p := range projects {
		t.Run(p.lang, func(t *testing.T) {
			t.Parallel()
			switch p.lang {
			case "go":
				converseInGo(t, configIn(t.TempDir()))
				return
			case "typescript":
				p.install = "" // vitest is not needed
			}
			folder, shell := p.createWith(t, "testdata/conversing/")
			configIn(folder)
			shell("if test -e converse.py; then .venv/bin/python converse.py; else node converse.mjs; fi")
		})
	}
}

func converseInGo(t *testing.T, config string) {
	dev := parleytest.Start(t, parleytest.Options{Config: config})
	dev.Send("events", parleytest.Outgoing{Body: map[string]int{"n": 1}, Type: "made", ID: "m-1", Properties: map[string]any{"region": "north"}})
	if got := dev.Peek("events/Subscriptions/north"); len(got) != 1 || got[0].Body != `{"n":1}` || got[0].Type != "made" || got[0].ID != "m-1" {
		t.Errorf("the subscription has %v", got)
	}
	dialog := dev.BeginDialog("Test", "Echo", "")
	dialog.Send("", "ping")
	if got := dialog.Receive(); len(got) == 0 || got[0].Body != "ping" || len(dialog.Receive()) > 0 {
		t.Errorf("got the replies %v", got)
	}
	dialog.End()
}
