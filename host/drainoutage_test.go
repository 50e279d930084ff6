package host

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// startWithOneAttempt returns a host whose handler waits at the gate, on a Redis of its own.
func startWithOneAttempt(t *testing.T, drain time.Duration) (*redistest.Server, *running, *gate) {
	t.Helper()
	server, g := redistest.Start(t), newGate()
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: server.URL(), Namespace: "n"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	e := &env{Broker: b, t: t}
	e.define(broker.DefaultQueue("q", false))
	e.send("q", "", 1)
	r := run(t, Config{Readers: b, Waker: b, Maintainer: b, Name: "h", Drain: drain}, one(PluginConfig{Runner: g}))
	g.untilRunning(t, 1)
	return server, r, g
}

func requireReplicas(t *testing.T, server *redistest.Server, count string) {
	t.Helper()
	if err := server.Client(t).ConfigSet(t.Context(), "min-replicas-to-write", count).Err(); err != nil {
		t.Fatal(err)
	}
}

func TestDrainCommitsOnceRedisAcceptsWrites(t *testing.T) {
	t.Parallel()
	server, r, g := startWithOneAttempt(t, time.Minute)
	requireReplicas(t, server, "1")
	g.let(1)
	g.untilRunning(t, 0)
	r.stop()
	<-r.host.life.calls.Done() // the outage outlasts the calls that have nothing at stake
	requireReplicas(t, server, "0")
	r.halt()
	if r.info("q").Settled[model.Committed] != 1 || r.log.count("host has drained") != 1 {
		t.Errorf("the attempt was not committed:\n%s", &r.log.buf)
	}
}

func TestDrainWarnsIfRedisNeverAcceptsWrites(t *testing.T) {
	t.Parallel()
	server, r, g := startWithOneAttempt(t, 2*settleLimit)
	requireReplicas(t, server, "1")
	r.stop()
	g.let(1)
	r.halt()
	if r.log.count("will count as HostCrash") != 1 || r.log.count("NOREPLICAS") == 0 || r.log.count("host has drained") != 0 {
		t.Errorf("want a warning with the cause:\n%s", &r.log.buf)
	}
}

func TestDrainReportsAFrozenRedis(t *testing.T) {
	t.Parallel()
	server, r, g := startWithOneAttempt(t, -1)
	server.Pause(t)
	defer server.Resume(t)
	g.let(1)
	r.stop()
	err := <-r.ended
	r.ended <- nil
	inError := errors.Is(err, ErrAbandoned) && strings.Contains(err.Error(), "will count as HostCrash")
	if !inError && r.log.count("will count as HostCrash") == 0 {
		t.Errorf("Run returned %v, and logged no warning", err)
	}
}

func TestDrainSaysWhatItInterrupts(t *testing.T) {
	t.Parallel()
	_, r, _ := startWithOneAttempt(t, time.Millisecond)
	r.halt()
	if r.log.count("raise host.drain") != 1 || r.log.count("queue=q attempts=1") != 1 {
		t.Errorf("want a warning with the attempts and the setting:\n%s", &r.log.buf)
	}
}
