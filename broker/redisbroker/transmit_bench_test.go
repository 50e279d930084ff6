package redisbroker

import (
	"fmt"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// BenchmarkTransmissionBetweenSlots is how long a message takes from one node of a Cluster to another, when they go one after the other and when
// they go together, as they do. The first is what a run of them is compared with.
func BenchmarkTransmissionBetweenSlots(b *testing.B) {
	c := redistest.StartCluster(b)
	for _, together := range []int{1, transmit.TransmitRun} {
		for _, kind := range []string{"dialog", "plain"} {
			b.Run(fmt.Sprintf("%s/%d together", kind, together), func(b *testing.B) {
				fx := clusterFixture(b, c)
				fx.b.transmitter.Together = together
				waiting(b, fx.b, kind, b.N)
				b.ResetTimer()
				for moved := 0; moved < b.N; {
					var rep model.MaintenanceReport
					if _, err := fx.b.transmitAll(b.Context(), fx.b.conn.Keys().Prefix("home"), &rep); err != nil {
						b.Fatal(err)
					}
					moved += rep.Transmitted
				}
			})
		}
	}
}

// waiting has n messages wait on home for work.
func waiting(t testing.TB, b *Broker, kind string, n int) {
	t.Helper()
	effects := make([]model.Effect, 0, 1000)
	handle := ""
	if kind == "dialog" {
		handle = begin(t, b)
	}
	for i := range n {
		e := model.Effect{Kind: model.EffectSendTo, Queue: "work", Message: broker.Outgoing{Body: []byte("a message of some length")}}
		if handle != "" {
			e = model.Effect{Kind: model.EffectSend, Conversation: handle, Message: e.Message}
		}
		if effects = append(effects, e); len(effects) == cap(effects) || i == n-1 {
			if _, err := b.dialogStore.Work(t.Context(), "home", effects...); err != nil {
				t.Fatal(err)
			}
			effects = effects[:0]
		}
	}
}
