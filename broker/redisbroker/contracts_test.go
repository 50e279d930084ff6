package redisbroker

import (
	"errors"
	"testing"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestDialogsOutliveTheirDefinitions: a conversation whose contract and message type have gone from the directory lives on. Nobody checks
// what is not known any more; system types are still nobody's to send.
func TestDialogsOutliveTheirDefinitions(t *testing.T) {
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			_, fx := newHarness(t, url, nil)
			defs := queuesNamed("a", "b")
			defs.MessageTypes = []broker.MessageType{{Name: "//ask", Validation: "well_formed_json"}}
			defs.Contracts = []broker.Contract{{Name: "//Ask", Messages: map[string]broker.Direction{"//ask": broker.ByInitiator}}}
			defs.Services = []broker.Service{{Name: "//A", Queue: "a"}, {Name: "//B", Queue: "b", Contracts: []string{"//Ask"}}}
			applyDefinitions(t, fx.b, defs)
			e, err := fx.b.Begin(t.Context(), broker.Dialog{From: "//A", To: "//B", Contract: "//Ask"})
			if err != nil {
				t.Fatal(err)
			}
			send := func(b *Broker, typ string) error {
				_, err := b.SendOn(t.Context(), e.Handle, broker.Outgoing{Type: typ, Body: []byte("{}")})
				return err
			}
			if err := send(fx.b, "//ask"); err != nil {
				t.Fatal(err)
			}
			fx.do(t, "HDEL", fx.b.conn.Keys().Key("entities"), "m///ask", "c///Ask")
			x := fx.open(t)
			if err := send(x, "//ask"); err != nil {
				t.Errorf("a send without its definitions: %v", err)
			}
			if err := send(x, broker.TypeError); !errors.Is(err, broker.ErrTypeNotInContract) {
				t.Errorf("a send of a system type: %v", err)
			}
			if far, err := x.Endpoint(t.Context(), e.Handle); err != nil || far.State != broker.StateConversing || far.NextSend != 2 {
				t.Errorf("the conversation is %+v, %v", far, err)
			}
		})
	}
}
