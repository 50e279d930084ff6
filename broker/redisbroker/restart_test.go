package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestTM_8 with a server that stops and comes back between the arming and the firing, and then once more while the timer is
// overdue.
func TestTM_8_armed_timers_survive_a_restart_of_the_server(t *testing.T) {
	s := redistest.Start(t, redistest.Config("appendonly yes"), redistest.Config("appendfsync always"))
	h, fx := newHarness(t, s.URL(), nil)
	contracts := []string{broker.ContractDefault}
	applyDefinitions(t, fx.b, broker.Definitions{
		Queues:    []broker.QueueSettings{broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)},
		Services:  []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
		Schedules: []broker.Schedule{{Name: "tick", Cron: "0 * * * * *", To: "//t/Work"}},
	})
	if _, err := h.Peer.Queue(t.Context(), "work"); err != nil { // so that it knows the queues from here on
		t.Fatal(err)
	}
	c := begin(t, fx.b)
	for _, spec := range []string{"", "30 * * * * *"} {
		if err := fx.b.Timer(t.Context(), c, 5*time.Second, spec, "", 0); err != nil {
			t.Fatal(err)
		}
		s.Restart(t)
		e, err := fx.b.Endpoint(t.Context(), c)
		if err != nil || e.TimerDue.IsZero() || e.TimerCron != spec {
			t.Fatalf("armed after the restart: %v %q, %v", e.TimerDue, e.TimerCron, err)
		}
		h.Advance(2 * time.Minute)
		s.Restart(t)
		for range 2 { // overdue: once, at start
			if _, err := h.Peer.Maintain(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		got, err := fx.b.Receive(t.Context(), "home", model.ReceiveOptions{Max: 10, Top: 10})
		if err != nil || len(got) != 1 || len(got[0].Unit.Messages) != 1 || got[0].Unit.Messages[0].Kind != broker.KindDialogTimer {
			t.Fatalf("received %+v, %v; want one DialogTimer", got, err)
		}
		if _, err := fx.b.Settle(t.Context(), "home", got[0].Token, model.Settlement{Unit: got[0].Unit}); err != nil {
			t.Fatal(err)
		}
	}
	rows, err := fx.b.Peek(t.Context(), "work", 0, 10)
	if err != nil || len(rows) != 2 || rows[0].MessageID == rows[1].MessageID {
		t.Fatalf("runs of the schedule: %v, %v; want two, one each time it was overdue", rows, err)
	}
}

// TestDC_9 with a server that stops and comes back between the deliveries: two that are abandoned, and one whose lock ends. (A lock that the server
// granted before it stopped would count nothing when it ends.)
func TestDC_9_deliveries_are_counted_across_restarts_of_the_server(t *testing.T) {
	s := redistest.Start(t, redistest.Config("appendonly yes"), redistest.Config("appendfsync always"))
	_, fx := newHarness(t, s.URL(), nil)
	defs := queuesNamed("q")
	defs.Queues[0].MaxDelivery, defs.Queues[0].Retry.Initial = 3, 0
	applyDefinitions(t, fx.b, defs)
	bring(t, fx.b, "plain")
	for n := 1; n <= 3; n++ {
		s.Restart(t)
		fx.pass(t, time.Second) // housekeeping meets the server that came back
		d := receiveOne(t, fx.b, "q")
		if d == nil || d.Unit.Messages[0].Delivery() != n {
			t.Fatalf("delivery %d is %+v", n, d)
		}
		if n == 2 {
			fx.pass(t, 2*time.Minute)
		} else {
			settling("", failed).do(t, fx, d)
		}
	}
	if dead, err := fx.b.List(t.Context(), "q", 0, 10); err != nil || len(dead) != 1 || dead[0].DeliveryCount != 3 {
		t.Errorf("dead letters: %+v, %v", dead, err)
	}
}
