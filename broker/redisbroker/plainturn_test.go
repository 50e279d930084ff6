package redisbroker

import (
	"fmt"
	"sort"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/turn"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// onBothFixtures runs f on a real server of its own and on the embedded one, with a queue q.
func onBothFixtures(t *testing.T, f func(t *testing.T, fx *fixture)) {
	for name, url := range map[string]string{"real": redistest.Borrow(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			_, fx := newHarness(t, url, nil)
			applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}})
			f(t, fx)
		})
	}
}

// sendNumbered sends n messages to q, of a session or of none.
func sendNumbered(t *testing.T, b *Broker, n int, session string) {
	t.Helper()
	for i := range n {
		m := broker.Outgoing{MessageID: fmt.Sprint("m", i+1), SessionID: session, Body: fmt.Appendf(nil, "body %d", i+1)}
		if _, err := b.Send(t.Context(), "q", m); err != nil {
			t.Fatal(err)
		}
	}
}

// openReader opens a reader of q with two slots.
func openReader(t *testing.T, b *Broker) *turn.Reader {
	t.Helper()
	r, err := b.OpenReader(t.Context(), "q", model.ReaderOptions{Slots: 2, Limit: 100})
	if err != nil || r == nil {
		t.Fatalf("open a reader: %v, %v", r, err)
	}
	return r.(*turn.Reader)
}

// committing is the request that commits units and offers two slots.
func committing(units []*model.Unit) model.TurnRequest {
	req := model.TurnRequest{Free: []int{0, 1}, Empty: 2, Top: 1}
	for _, u := range units {
		req.Settle = append(req.Settle, model.Settlement{Unit: u})
	}
	return req
}

// idsOf are the ids of the messages of units.
func idsOf(units []*model.Unit) (ids []string) {
	for _, u := range units {
		ids = append(ids, u.Messages[0].MessageID)
	}
	return ids
}

// commitUnits commits units and offers two slots. It returns the ids handed out, and their units.
func commitUnits(t *testing.T, r *turn.Reader, units []*model.Unit) (ids []string, _ []*model.Unit) {
	t.Helper()
	rep, err := r.Turn(t.Context(), committing(units))
	if err != nil {
		t.Fatal(err)
	}
	for i, res := range rep.Results {
		if res.Err != nil || res.Consequence != model.Committed {
			t.Fatalf("unit %d: %+v", i, res)
		}
	}
	return idsOf(rep.Units), rep.Units
}

// commitAll takes turns until nothing is handed out, and returns all ids.
func commitAll(t *testing.T, b *Broker, r *turn.Reader, units []*model.Unit) (all []string) {
	t.Helper()
	for {
		var ids []string
		ids, units = commitUnits(t, r, units)
		if len(ids) == 0 {
			clean(t, b, "q")
			return all
		}
		all = append(all, ids...)
	}
}

// sessions are the ids of those units that have a group.
func sessions(units []*model.Unit) (ids []string) {
	for _, u := range units {
		if u.Group != "" {
			ids = append(ids, u.Messages[0].MessageID)
		}
	}
	return ids
}

func same(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// TestPlainTurnAgainAfterTheServerLostItsScripts: each message comes once and uncounted, and the short way is taken again afterwards.
func TestPlainTurnAgainAfterTheServerLostItsScripts(t *testing.T) {
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		sendNumbered(t, fx.b, 8, "")
		r := openReader(t, fx.b)
		ids, units := commitUnits(t, r, nil)
		same(t, "first", ids, "[m1 m2]")
		fx.do(t, "SCRIPT", "FLUSH")
		name := r.Name()
		all, units := commitUnits(t, r, units)
		same(t, "the reader", r.Name(), name)
		for _, u := range units {
			same(t, "delivery count", u.Messages[0].DeliveryCount, 0)
		}
		all = append(all, commitAll(t, fx.b, r, units)...)
		sort.Strings(all)
		same(t, "the others, each once", all, "[m3 m4 m5 m6 m7 m8]")
		if !r.Plain || r.NoPlain {
			t.Errorf("the next turn is not a plain one: %v %v", r.Plain, r.NoPlain)
		}
	})
}

// TestPlainTurnBesideAStrangersEntries: the counters do not know what somebody else wrote; all of it becomes dead letters.
func TestPlainTurnBesideAStrangersEntries(t *testing.T) {
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		sendNumbered(t, fx.b, 2, "")
		fx.spoil(t, "q", map[string]string{"foreign": "field"})
		sendNumbered(t, fx.b, 2, "")
		fx.spoil(t, "q", map[string]string{"|4||||S|mx||": "1234", "and": "more"})
		r := openReader(t, fx.b)
		same(t, "handled", commitAll(t, fx.b, r, nil), "[m1 m2 m1 m2]")
		dead, err := fx.b.Peek(t.Context(), "q/$DeadLetterQueue", 0, 10)
		if err != nil || len(dead) != 2 || dead[0].Dead.Reason != model.ReasonMalformedEnvelope {
			t.Errorf("dead letters: %v, %v", dead, err)
		}
	})
}

func TestPlainTurnOnAStreamThatLostItsGroup(t *testing.T) {
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		sendNumbered(t, fx.b, 3, "")
		r := openReader(t, fx.b)
		fx.do(t, "XGROUP", "DESTROY", r.Prefix+"s:5", "w")
		rep, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
		if err != nil || len(rep.Units) != 0 || !rep.Again {
			t.Fatalf("got %+v, %v", rep, err)
		}
		clean(t, fx.b, "q")
		same(t, "handled by the next reader", commitAll(t, fx.b, openReader(t, fx.b), nil), "[m1 m2 m3]")
	})
}

// TestPlainTurnGivesWayToSessions: to the script turn as soon as a session comes, and is taken again once the queue has none left.
func TestPlainTurnGivesWayToSessions(t *testing.T) {
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		sendNumbered(t, fx.b, 1, "")
		r := openReader(t, fx.b)
		ids, units := commitUnits(t, r, nil)
		same(t, "first", ids, "[m1]")
		if !r.Plain {
			t.Fatal("the turn was not a plain one")
		}
		sendNumbered(t, fx.b, 3, "s")
		sendNumbered(t, fx.b, 1, "")
		_, units = commitUnits(t, r, units)
		if r.Plain {
			t.Fatal("still plain")
		}
		clean(t, fx.b, "q")
		var inOrder []string
		for len(units) > 0 {
			inOrder = append(inOrder, sessions(units)...)
			_, units = commitUnits(t, r, units)
		}
		same(t, "the session", inOrder, "[m1 m2 m3]")
		if _, err := fx.b.Sweep(t.Context(), []string{"q"}); err != nil {
			t.Fatal(err)
		}
		sendNumbered(t, fx.b, 2, "")
		var plain atomic.Int64
		fx.wire.plain = &plain
		same(t, "plain again", commitAll(t, fx.b, openReader(t, fx.b), nil), "[m1 m2]")
		if plain.Load() == 0 {
			t.Error("no turn was a plain one after the session had gone")
		}
	})
}

// TestPlainTurnWaitsOutAFailover: while the server is a replica a transaction is refused as a whole; the turn goes on when it is
// a master again, and nothing is lost.
func TestPlainTurnWaitsOutAFailover(t *testing.T) {
	s := redistest.Start(t)
	_, fx := newHarness(t, s.URL(), nil)
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}})
	sendNumbered(t, fx.b, 4, "")
	r := openReader(t, fx.b)
	_, units := commitUnits(t, r, nil)
	name, operator := r.Name(), s.Client(t)                  // the broker's own connections refuse a replica
	if err := operator.Ping(t.Context()).Err(); err != nil { // its greeting may get error replies
		t.Fatal(err)
	}
	fx.do(t, "CONFIG", "RESETSTAT")
	fx.do(t, "REPLICAOF", "127.0.0.1", "1")
	var rep model.TurnReply
	done := make(chan error, 1)
	go func() {
		var err error
		rep, err = r.Turn(t.Context(), committing(units))
		done <- err
	}()
	redistest.Eventually(t, "a refusal", func() bool { return stat(t, operator, "total_error_replies") > 0 })
	if err := operator.Do(t.Context(), "REPLICAOF", "NO", "ONE").Err(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if r.Name() != name {
		t.Error("the reader changed its name: a call that was refused whole has no unknown outcome")
	}
	same(t, "all others", append(idsOf(rep.Units), commitAll(t, fx.b, r, rep.Units)...), "[m3 m4]")
}

// TestPlainTurnsWithTimesToLive: a queue whose messages have one is read the short way while none can have expired, and again once what has is gone.
func TestPlainTurnsWithTimesToLive(t *testing.T) {
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		send := func(id string, ttl time.Duration) {
			if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{MessageID: id, TTL: ttl}); err != nil {
				t.Fatal(err)
			}
		}
		for i, ttl := range []time.Duration{time.Second, time.Second, time.Minute, time.Minute, 0, time.Minute} {
			send(fmt.Sprint("m", i+1), ttl)
		}
		r := openReader(t, fx.b)
		turn := func(units []*model.Unit, want string) []*model.Unit {
			t.Helper()
			ids, units := commitUnits(t, r, units)
			same(t, "messages, and whether the next turn is short", []any{ids, r.Plain}, want)
			return units
		}
		units := turn(turn(nil, "[[m1 m2] true]"), "[[m3 m4] true]")
		fx.clock.Add(1000)
		units = turn(units, "[[m5 m6] true]") // what would have expired by now is gone
		send("old", time.Second)
		send("m7", 0)
		fx.clock.Add(1000)
		units = turn(units, "[[m7] false]") // a script has looked, and looks once more
		send("m8", time.Minute)
		commitAll(t, fx.b, r, turn(units, "[[m8] true]"))
	})
}
