package wake

import (
	"testing"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// newHub connects to a server, and sends what is logged to lost.
func newHub(t *testing.T, url string, lost chan<- string) *Hub {
	t.Helper()
	opt := server.Options{URL: url, ClientName: "test", Log: func(msg string, _ ...any) { lost <- msg }}
	line, err := server.Dial(opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = line.Client.Close() })
	c, err := conn.Open(t.Context(), server.New(opt, record.Namespace(redistest.Namespace(t)), line.Client, line.Cluster), "test", conn.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.EndCalls)
	h := New(c, Hooks{Lost: func() {}})
	t.Cleanup(h.Close)
	return h
}

// TestAQuietSubscriptionStays: one that answers is not taken for a silent one.
func TestAQuietSubscriptionStays(t *testing.T) {
	t.Parallel()
	for name, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			t.Parallel()
			pings, lost := make(chan struct{}, 10), make(chan string, 10)
			h := newHub(t, url, lost)
			h.onPong = func() { pings <- struct{}{} }
			h.Begin()
			for range 2 {
				select {
				case <-pings:
				case msg := <-lost:
					t.Fatal(msg)
				}
			}
		})
	}
}
