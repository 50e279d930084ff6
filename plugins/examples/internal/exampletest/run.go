// Package exampletest builds an example plugin and runs it as its users do, compiled and inside a sandbox, with a broker
// that agrees to everything.
package exampletest

import (
	"context"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
)

// Load builds the plugin in the test's own folder and loads it.
func Load(t testing.TB) *guest.Plugin {
	t.Helper()
	p, err := guest.Load(t.Context(), compiled.Plugin(t, "."), guest.Options{Name: t.Name(), CacheDir: compiled.Dir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}

// Run makes one attempt at a plain message.
func Run(t testing.TB, p *guest.Plugin, body []byte, properties map[string]string) model.Settlement {
	t.Helper()
	unit := &model.Unit{ID: 1, Messages: []broker.Message{{
		SequenceNumber: 1, MessageID: "m", Kind: broker.KindApp, Type: broker.TypeDefault, MessageSeq: -1, Body: body, Properties: properties, Priority: 5,
	}}}
	return p.Run(t.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now, Effects: agree{}}).Settlement
}

type agree struct{}

func (agree) NewHandle(string) (string, error)                              { return "", broker.ErrNotAvailable }
func (agree) CheckEffect(context.Context, *model.Unit, *model.Effect) error { return nil }
