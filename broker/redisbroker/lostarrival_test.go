package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// A move takes two calls. Redis loses the first, which stores the message, and then gets the second, which would delete it at its source.
func TestAMoveIsRepeatedAfterRedisLostItsArrival(t *testing.T) {
	for _, c := range []struct {
		name, stores, deletes string
		prepare               func(*testing.T, *Broker)
	}{
		{"dialog message", "arrive", "txdone", func(t *testing.T, b *Broker) { say(t, b, begin(t, b), "m0") }},
		{"plain message", "arrive", "txdone", func(t *testing.T, b *Broker) { sendLater(t, b, "m0") }},
		{"dead letter", "adopt", "settle", func(t *testing.T, b *Broker) {
			_, err := b.Send(t.Context(), "home", broker.Outgoing{MessageID: "m0", Body: []byte("m0")})
			must(t, err)
			got, err := b.Receive(t.Context(), "home", broker.ReceiveOptions{Max: 1, Top: 1})
			must(t, err)
			_, err = b.Settle(t.Context(), "home", got[0].Token, broker.Settlement{Verdict: broker.VerdictDeadLetter, Reason: "Bad"})
			must(t, err)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := redistest.Start(t, redistest.Persistent())
			_, fx := newHarness(t, server.URL(), nil)
			home, contracts := broker.DefaultQueue("home", true), []string{broker.ContractDefault}
			home.ForwardDeadTo = "work"
			applyDefinitions(t, fx.b, broker.Definitions{
				Queues:   []broker.QueueSettings{broker.DefaultQueue("work", true), home},
				Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
			})
			setStatus(t, fx.b, "work", broker.QueueOff)
			c.prepare(t, fx.b)
			setStatus(t, fx.b, "work", broker.QueueActive)

			var beforeArrival int64
			lost := false
			fx.b.conn.Redis().AddHook(&wire{client: fx.b, choose: func(script string) Fault {
				switch {
				case script == c.stores:
					beforeArrival = server.Written(t)
				case script == c.deletes && !lost:
					lost = true
					server.Lose(t, beforeArrival)
				}
				return NoFault
			}})
			for range 3 {
				fx.clock.Add(10 * time.Minute.Milliseconds())
				if _, err := fx.b.Maintain(t.Context()); err != nil {
					t.Log(err) // a slow restart can time out the pass's other calls
				}
			}
			if !lost {
				t.Fatalf("%s was never called", c.deletes)
			}
			wantReady(t, fx.b, "after the loss", "work", "[m0]")
			info, err := fx.b.Queue(t.Context(), "home")
			must(t, err)
			if info.Counts.Transmission+info.Counts.DeadLetter != 0 {
				t.Errorf("the source still has the message: %+v", info.Counts)
			}
		})
	}
}
