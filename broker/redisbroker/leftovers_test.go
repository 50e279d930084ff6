package redisbroker

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// leaving is a way in which a message that failed before leaves its queue for good.
type leaving struct {
	name string
	do   func(t *testing.T, fx *fixture, d *model.Delivery)
}

// settling is the leaving by a settlement of the token.
func settling(name string, s model.Settlement) leaving {
	return leaving{name, func(t *testing.T, fx *fixture, d *model.Delivery) {
		s.Unit = d.Unit
		if _, err := fx.b.Settle(t.Context(), "q", d.Token, s); err != nil {
			t.Fatal(err)
		}
	}}
}

var (
	buried  = model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "R"}
	failed  = model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: "no", Pause: -1}
	release = model.Settlement{Verdict: model.VerdictRelease}
)

var leavings = []leaving{
	settling("completed", model.Settlement{}),
	settling("dead-lettered", buried),
	settling("dead-lettered in its commit", model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Reason: "R"}}}),
	settling("failed too often", failed),
	{"its lock ended too often", func(t *testing.T, fx *fixture, _ *model.Delivery) { fx.pass(t, 2*time.Minute) }},
	{"purged", func(t *testing.T, fx *fixture, d *model.Delivery) {
		settling("", release).do(t, fx, d)
		if _, err := fx.b.Purge(t.Context(), "q"); err != nil {
			t.Fatal(err)
		}
	}},
	{"taken out by hand", func(t *testing.T, fx *fixture, d *model.Delivery) {
		settling("", release).do(t, fx, d)
		if err := fx.b.DeadLetterMessage(t.Context(), "q", d.Unit.Messages[0].SequenceNumber, "R", ""); err != nil {
			t.Fatal(err)
		}
	}},
	{"its conversation ended", func(t *testing.T, fx *fixture, d *model.Delivery) {
		settling("", release).do(t, fx, d)
		if h := d.Unit.Messages[0].Conversation; h != "" {
			if err := fx.b.End(t.Context(), h, model.Ending{}, 0); err != nil {
				t.Fatal(err)
			}
		}
	}},
}

// pass lets time go by and keeps house.
func (fx *fixture) pass(t *testing.T, d time.Duration) {
	t.Helper()
	fx.clock.Add(d.Milliseconds())
	if _, err := fx.b.Maintain(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// receiveOne receives one message of path under a token; nil when there is none.
func receiveOne(t *testing.T, b *Broker, path string) *model.Delivery {
	t.Helper()
	d, err := b.Receive(t.Context(), path, model.ReceiveOptions{Max: 1})
	if err != nil {
		t.Fatal(err)
	}
	if len(d) == 0 {
		return nil
	}
	return &d[0]
}

// TestNothingIsLeftOfAMessage: whichever way a message that failed leaves its queue, and after that the dead-letter queue, where it fails
// again, no record of it stays in any key.
func TestNothingIsLeftOfAMessage(t *testing.T) {
	tier.Slow(t)
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		for _, kind := range []string{"plain", "session", "dialog"} {
			for _, way := range leavings {
				t.Run(server+"/"+kind+"/"+way.name, func(t *testing.T) {
					tier.NoRaceIfEmbedded(t)
					_, fx := newHarness(t, url, nil)
					fx.leave(t, kind, way)
				})
			}
		}
	}
}

func (fx *fixture) leave(t *testing.T, kind string, way leaving) {
	defs := queuesNamed("q", "far")
	defs.Queues[0].MaxDelivery, defs.Queues[0].Retry.Initial = 2, 0
	defs.Services = []broker.Service{{Name: "//Q", Queue: "q", Contracts: []string{broker.ContractDefault}}, {Name: "//Far", Queue: "far"}}
	applyDefinitions(t, fx.b, defs)
	bring(t, fx.b, kind)
	settling("", failed).do(t, fx, receiveOne(t, fx.b, "q"))
	way.do(t, fx, receiveOne(t, fx.b, "q"))
	for d := receiveOne(t, fx.b, "q"); d != nil; d = receiveOne(t, fx.b, "q") {
		settling("", model.Settlement{}).do(t, fx, d)
	}
	if d := receiveOne(t, fx.b, "q/$DeadLetterQueue"); d != nil {
		for _, s := range []model.Settlement{failed, release} {
			s.Unit = d.Unit
			if _, err := fx.b.Settle(t.Context(), "q/$DeadLetterQueue", d.Token, s); err != nil {
				t.Fatal(err)
			}
			d = receiveOne(t, fx.b, "q/$DeadLetterQueue")
		}
		if _, err := fx.b.Settle(t.Context(), "q/$DeadLetterQueue", d.Token, release); err != nil {
			t.Fatal(err)
		}
		if _, err := fx.b.Resubmit(t.Context(), "q", d.Unit.Messages[0].SequenceNumber); err != nil {
			t.Fatal(err)
		}
		settling("", model.Settlement{}).do(t, fx, receiveOne(t, fx.b, "q"))
	}
	wantNothingLeft(t, fx.b, "q")
}

// bring sends one message of that kind to q.
func bring(t *testing.T, b *Broker, kind string) {
	t.Helper()
	if kind != "dialog" {
		m := broker.Outgoing{Body: []byte("m")}
		if kind == "session" {
			m.SessionID = "s"
		}
		if _, err := b.Send(t.Context(), "q", m); err != nil {
			t.Fatal(err)
		}
		return
	}
	e, err := b.Begin(t.Context(), broker.Dialog{From: "//Far", To: "//Q"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte("m")}); err != nil {
		t.Fatal(err)
	}
}

// wantNothingLeft fails the test when a key that has a field, a member or an entry for each message has any.
func wantNothingLeft(t *testing.T, b *Broker, queue string) {
	t.Helper()
	p := b.conn.Keys().Prefix(queue)
	err := b.conn.EachKey(t.Context(), p, func(keys []string) error {
		for _, k := range keys {
			name := strings.TrimPrefix(strings.TrimPrefix(k, p), "d:")
			part, _, _ := strings.Cut(name, ":")
			switch part {
			case "att", "b", "bp", "bw", "ix", "lock", "ready", "retry", "rd", "win", "tk", "tkr", "lr", "sl", "pk", "sch", "schm", "schn", "df", "xs", "xd":
				t.Errorf("%s is left", k)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
