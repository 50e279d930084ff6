package redisbroker

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/internal/brokertest"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// strictest has the restrictions of all single servers, or of all Clusters, that doctor passes. Two runs of the suite then do for seven.
func strictest(cluster bool) redistest.Service {
	all := redistest.Service{Cluster: cluster}
	for _, s := range redistest.Services {
		if s.Cluster == cluster && s.NotInScripts == "" {
			all.Missing, all.Denied = append(all.Missing, s.Missing...), append(all.Denied, s.Denied...)
		}
	}
	slices.Sort(all.Missing)
	all.Missing = slices.Compact(all.Missing)
	all.Denied = slices.DeleteFunc(all.Denied, func(command string) bool { return slices.Contains(all.Missing, command) })
	return all
}

func openService(t testing.TB, s redistest.Service) brokertest.New {
	url, ca := s.Start(t)
	return func(t testing.TB) brokertest.Harness {
		h, fx := harness(t, &fixture{opt: Options{URL: url, Namespace: redistest.Namespace(t), Credentials: Credentials{CA: ca}}})
		t.Cleanup(fx.deleteKeys)
		h.Real = true
		if slices.Contains(s.Denied, "INFO") {
			noticeRestartsLikeAHost(&h, fx)
		}
		if slices.Contains(s.Missing, "XSETID") {
			skipUnrepairableWrites(t, &h)
		}
		if s.Cluster {
			h.Broker, h.Peer = eager{fx.b, t}, eager{h.Peer.(*Broker), t}
		}
		return h
	}
}

// noticeRestartsLikeAHost stands in for the host that reconnects, since scripts without INFO cannot compare meta.run with the server.
func noticeRestartsLikeAHost(h *brokertest.Harness, fx *fixture) {
	set := h.SetCounter
	h.SetCounter = func(queue, name string, n int) {
		if name == "run" {
			name, n = layout.MetaRewound, int(fx.clock.Load())
		}
		set(queue, name, n)
	}
}

// skipUnrepairableWrites leaves ids that need XSETID to TestWithoutXSETIDAHugeForeignIDIsNamedAndKept.
func skipUnrepairableWrites(t testing.TB, h *brokertest.Harness) {
	write := h.Write
	h.Write = func(queue, stream, id string, fields ...string) error {
		number, _, _ := strings.Cut(id, "-")
		if n, err := strconv.ParseUint(number, 10, 64); err == nil && n >= 1<<52 {
			t.Skip("the server has no XSETID")
		}
		return write(queue, stream, id, fields...)
	}
}

func TestWithoutXSETIDAHugeForeignIDIsNamedAndKept(t *testing.T) {
	t.Parallel()
	h, fx := newHarness(t, redistest.Start(t, redistest.Config(`rename-command XSETID ""`)).URL(), nil)
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}})
	if err := h.Write("q", "s:5", "9007199254740993-0", "from", "another program"); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Broker.Send(t.Context(), "q", broker.Outgoing{}); err == nil || !strings.Contains(err.Error(), "lacks XSETID") {
		t.Errorf("the send gave %v", err)
	}
	if n, err := fx.server().Do(t.Context(), "XLEN", fx.b.conn.Keys().Prefix("q")+"s:5").Int(); n != 1 {
		t.Errorf("the stream has %d entries, want the foreign one: %v", n, err)
	}
}

func TestConformanceOnManagedServices(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	t.Parallel()
	t.Run("one server", func(t *testing.T) {
		t.Parallel()
		brokertest.Run(t, func(t testing.TB) brokertest.New { return openService(t, strictest(false)) })
	})
	t.Run("Cluster", func(t *testing.T) {
		t.Parallel()
		brokertest.RunDialogs(t, openService(t, strictest(true)))
	})
}
