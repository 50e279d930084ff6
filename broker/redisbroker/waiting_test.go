package redisbroker

import (
	"context"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestAWaitingReceiveCostsOneCommandALook: 50 idle receivers made 70 commands a second each.
func TestAWaitingReceiveCostsOneCommandALook(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := redistest.Shared(t)
	b, err := Open(ctx, Options{URL: s.URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if _, err := b.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("idle", false)}}, false); err != nil {
		t.Fatal(err)
	}
	lines := monitor(t, s, func() {
		got, err := b.Receive(ctx, "idle", model.ReceiveOptions{Max: 1, Wait: 3 * time.Second})
		if err != nil || len(got) > 0 {
			t.Errorf("received %v, %v", got, err)
		}
	})
	scripts, looks := 0, 0
	for _, l := range lines {
		switch w := monitorWords(l); {
		case len(w) > 3 && (w[0] == "evalsha" || w[0] == "eval") && w[3] == b.conn.Keys().Prefix("idle")+"meta":
			scripts++
		case len(w) > 1 && w[0] == "hmget" && w[1] == b.conn.Keys().Prefix("idle")+"meta" && w[2] == "asleep":
			looks++
		}
	}
	// At the begin, perhaps once more when the subscription stands, and at the end: due and receive each.
	if scripts > 8 || looks < 1 {
		t.Errorf("3 s of waiting: %d scripts and %d looks", scripts, looks)
	}
}
