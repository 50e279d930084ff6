package redisbroker

import (
	"encoding/json"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func queuesNamed(names ...string) (d broker.Definitions) {
	for _, n := range names {
		d.Queues = append(d.Queues, broker.DefaultQueue(n, false))
	}
	return d
}

// TestLostDirectory loses the slot of the namespace alone: queues keep the numbers with which their handles begin, others get new ones,
// and a client that knew the directory before sees what is in it now.
func TestLostDirectory(t *testing.T) {
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			_, fx := newHarness(t, url, nil)
			applyDefinitions(t, fx.b, queuesNamed("a", "b"))
			fx.do(t, "DEL", fx.b.conn.Keys().Key("entities"), fx.b.conn.Keys().Key("version"), fx.b.conn.Keys().Key("queue_number"))
			applyDefinitions(t, fx.open(t), queuesNamed("c", "b", "a"))
			for name, want := range map[string]string{"a": "00000001", "b": "00000002", "c": "00000003"} {
				if e, err := fx.b.dir.QueueEntry(t.Context(), name); err != nil || e.Number != want {
					t.Errorf("queue %s as the earlier client sees it: number %q, %v; want %s", name, e.Number, err, want)
				}
			}
		})
	}
}

// TestNewConnectionForgetsTheDirectory: behind it there may be another history under the version that is known.
func TestNewConnectionForgetsTheDirectory(t *testing.T) {
	s := redistest.Start(t)
	_, fx := newHarness(t, s.URL(), nil)
	applyDefinitions(t, fx.b, queuesNamed("a"))
	if _, err := fx.b.Maintain(t.Context()); err != nil { // listens from here on
		t.Fatal(err)
	}
	fx.hears(t)
	if err := fx.b.dir.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	j, err := json.Marshal(catalog.QueueEntry{Number: "00000007", Settings: broker.DefaultQueue("z", false)})
	if err != nil {
		t.Fatal(err)
	}
	fx.do(t, "HSET", fx.b.conn.Keys().Key("entities"), "q/z", j)
	if _, err := fx.b.dir.QueueEntry(t.Context(), "z"); err == nil {
		t.Fatal("the directory was read again though its version is known")
	}
	fx.do(t, "CLIENT", "KILL", "TYPE", "pubsub")
	redistest.Eventually(t, "the directory to be read again", func() bool {
		_, err := fx.b.dir.QueueEntry(t.Context(), "z")
		return err == nil
	})
}
