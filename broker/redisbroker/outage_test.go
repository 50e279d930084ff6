package redisbroker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

const shortLease = 2 * time.Second

// wantNotCharged waits for the message of holdOne to come back, and wants neither a counted attempt nor a lost host.
func wantNotCharged(t *testing.T, b *Broker) {
	t.Helper()
	redistest.Eventually(t, "the lease expires", func() bool {
		q, err := b.Queue(t.Context(), "q")
		return err == nil && q.Counts.Locked == 0
	})
	rows, err := b.Peek(t.Context(), "q", 0, 10)
	if err != nil || len(rows) != 1 || rows[0].DeliveryCount != 0 {
		t.Errorf("got %+v, %v; want one message without a failed attempt", rows, err)
	}
	if events := redistest.Dump(t, b.conn.Redis(), "{"+b.conn.Namespace()+"*:events"); strings.Contains(events, "host_lost") {
		t.Errorf("a live host is reported lost:\n%s", events)
	}
}

func TestAnOutageLongerThanTheLeaseIsNotCharged(t *testing.T) {
	t.Parallel()
	for name, commands := range map[string][2][]any{
		"BUSY":       {{"EVAL", "while true do end", 0}, {"SCRIPT", "KILL"}},
		"NOREPLICAS": {{"CONFIG", "SET", "min-replicas-to-write", 1}, {"CONFIG", "SET", "min-replicas-to-write", 0}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := redistest.Start(t, redistest.Config("busy-reply-threshold 10"))
			admin, culprit, fx := s.Client(t), s.Client(t), realTime(t, s.URL())
			must(t, admin.Ping(t.Context()).Err())
			defineQueues(t, fx.b, 0, "q")
			peer := fx.open(t)
			heartbeat := func(b *Broker, name string) error {
				return b.PublishHost(t.Context(), model.HostReport{Name: name, Monitors: []model.MonitorReport{{Queue: "q"}}}, shortLease)
			}
			must(t, heartbeat(fx.b, "holder"))
			holdOne(t, fx.b, shortLease)
			expiry := time.Now().Add(shortLease + 100*time.Millisecond)
			go culprit.Do(t.Context(), commands[0]...)
			redistest.Eventually(t, "the outage", func() bool { return admin.Del(t.Context(), "none").Err() != nil })
			redistest.Eventually(t, "the end of the lease", func() bool { return heartbeat(peer, "peer") != nil && time.Now().After(expiry) })
			must(t, admin.Do(t.Context(), commands[1]...).Err())
			redistest.Eventually(t, "the end of the outage", func() bool { return heartbeat(peer, "peer") == nil })
			wantNotCharged(t, peer)
		})
	}
}

func TestACommitWaitsForARotatedPassword(t *testing.T) {
	s := redistest.Start(t)
	fx := realTime(t, s.User(t, "shop", "+@all", "~*", "&*"))
	defineQueues(t, fx.b, 0, "q", "out")
	r, u := holdOne(t, fx.b, time.Minute)
	s.User(t, "shop", "resetpass", ">new")
	must(t, s.Client(t).Do(t.Context(), "CLIENT", "KILL", "USER", "shop").Err())
	done := make(chan error, 1)
	go func() { done <- commitToOut(t.Context(), r, u) }()
	wantRejectedPassword(t, fx.b)
	fx.opt.Credentials.Password = "new"
	must(t, fx.b.Reconnect(t.Context(), fx.opt))
	must(t, <-done)
	wantResult(t, fx.b)
}

func TestARotatedPasswordIsNoticedWhileOldConnectionsWork(t *testing.T) {
	s := redistest.Start(t)
	fx := realTime(t, s.User(t, "shop", "+@all", "~*", "&*"))
	s.User(t, "shop", "resetpass", ">new")
	fx.b.hub.Begin() // needs a new connection
	wantRejectedPassword(t, fx.b)
}

func wantRejectedPassword(t *testing.T, b *Broker) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := b.WatchRights(ctx); !errors.Is(err, broker.ErrUnreachable) {
		t.Fatalf("got %v, want rejected credentials", err)
	}
}

func TestADurableCommitFitsIntoAShortLease(t *testing.T) {
	t.Parallel()
	b := realTime(t, redistest.Start(t).URL()).b
	defineQueues(t, b, 0, "q", "out")
	r, u := holdOne(t, b, 3*time.Second) // each try gets a third of it, no more than a full WAIT
	defineQueues(t, b, 1, "q")
	must(t, commitToOut(t.Context(), r, u))
	wantResult(t, b)
}
