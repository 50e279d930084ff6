package server

import (
	"log/slog"
	"slices"
	"testing"

	"parley/client"
	"parley/internal/config"
	"parley/internal/testkit/redistest"
)

func TestAHostThatDiesJustAfterAnotherHasStartedIsItsPeer(t *testing.T) {
	t.Parallel()
	f, err := config.Parse("f.yaml", []byte("queues: [{name: q}]"))
	if err != nil {
		t.Fatal(err)
	}
	redis := redistest.Borrow(t)
	open := func(name string) *Server {
		s, err := Open(t.Context(), Options{Name: name, Config: f, Redis: client.Options{URL: redis.URL()}, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	first, second := open("first"), open("second")
	redistest.Eventually(t, "the roll call", func() bool { return len(second.settings.heardInRollCall()) > 0 })
	first.Close() // it is no longer listed, as after a crash
	if second.notePeers(t.Context()); !slices.Equal(second.settings.report.Peers, []string{"first"}) {
		t.Errorf("its peers are %q", second.settings.report.Peers)
	}
}
