package publish

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/tier"
)

// manySubscriptions is how many the topic of these tests has.
const manySubscriptions = 1000

// newManyTopic is a topic with a simple rule for each subscription, one in a hundred of which select the message that comes with it.
func newManyTopic(tb testing.TB) (*topic, *Message) {
	tb.Helper()
	simple := []string{
		"region = 'r%d'", "region = 'north' AND quantity = %d", "sys.Label = 'l%d'", "region IN ('r%d', 'south', 'east')", "quantity > 900 + %d",
	}
	settings := broker.DefaultTopic("t")
	subs := make([]broker.QueueSettings, manySubscriptions)
	for i := range subs {
		subs[i] = broker.DefaultSubscription("t", fmt.Sprintf("s%04d", i))
		sql := fmt.Sprintf(simple[i%len(simple)], i)
		if i%100 == 0 {
			sql = "region = 'north'"
		}
		subs[i].Subscription = &broker.Subscription{Rules: []broker.Rule{{Name: "own", SQL: sql}}}
	}
	t, err := newTopic(&settings, subs, "v")
	if err != nil {
		tb.Fatal(err)
	}
	m := &Message{Outgoing: broker.Outgoing{MessageID: "m", Body: make([]byte, 100)}, at: time.Now()}
	m.Subject = "orders"
	for name, v := range map[string]any{"region": "north", "quantity": 12, "price": 9.5, "urgent": false} {
		if err := m.SetProperty(name, v); err != nil {
			tb.Fatal(err)
		}
	}
	return t, m
}

// TestAThousandSubscriptions holds who gets the message that BenchmarkSubscriptions measures.
func TestAThousandSubscriptions(t *testing.T) {
	tier.NoRace(t)
	many, m := newManyTopic(t)
	if n := many.share(m).copies; n != manySubscriptions/100 {
		t.Errorf("%d of %d subscriptions get it", n, manySubscriptions)
	}
}

// BenchmarkSubscriptions is the time of a message for a subscription of a thousand; best/sub is that of the best round, which is right on a busy machine too.
func BenchmarkSubscriptions(b *testing.B) {
	many, m := newManyTopic(b)
	best := time.Hour
	b.ReportAllocs()
	for b.Loop() {
		began := time.Now()
		m.shared = nil
		many.share(m)
		best = min(best, time.Since(began))
	}
	b.ReportMetric(float64(best.Nanoseconds())/manySubscriptions, "best-ns/sub")
}
