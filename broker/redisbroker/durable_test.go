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

// durableFixture is a fixture on a server with one replica whose queues work and home want it to confirm.
func durableFixture(t *testing.T) (*fixture, *redistest.Server) {
	t.Helper()
	master := redistest.Start(t)
	replica := master.StartReplica(t)
	_, fx := newHarness(t, master.URL(), nil)
	work, home := broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)
	work.Durable, home.Durable = 1, 1
	contracts := []string{broker.ContractDefault}
	applyDefinitions(t, fx.b, broker.Definitions{
		Queues:   []broker.QueueSettings{work, home},
		Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
	})
	return fx, replica
}

func sendOne(t *testing.T, b *Broker, id string) error {
	t.Helper()
	_, err := b.Send(t.Context(), "work", broker.Outgoing{MessageID: id, Body: []byte(id)})
	return err
}

func wantUnknown(t *testing.T, err error, id string) {
	t.Helper()
	if !errors.Is(err, broker.ErrUnknownStored) || !strings.Contains(err.Error(), id) {
		t.Errorf("got %v, want %v with the id %s", err, broker.ErrUnknownStored, id)
	}
}

func TestASendThatNoReplicaConfirmsIsUnknown(t *testing.T) {
	fx, replica := durableFixture(t)
	if err := sendOne(t, fx.b, "m0"); err != nil {
		t.Fatal(err)
	}
	c := begin(t, fx.b)
	replica.Pause(t)
	wantUnknown(t, sendOne(t, fx.b, "m1"), "m1")
	_, err := fx.b.SendOn(t.Context(), c, broker.Outgoing{MessageID: "m2"})
	wantUnknown(t, err, "m2")
	replica.Resume(t)
	// The repeat of m1 may just miss the replica once more: what stands behind it is refused then.
	redistest.Eventually(t, "a send is confirmed by the replica that is back", func() bool { return sendOne(t, fx.b, "m3") == nil })
}

// TestASendThatWasNotConfirmedIsStoredOnceHoweverOftenItIsRepeated: nothing newer goes before it, and its repeat only waits for the replicas.
func TestASendThatWasNotConfirmedIsStoredOnceHoweverOftenItIsRepeated(t *testing.T) {
	fx, replica := durableFixture(t)
	c := begin(t, fx.b)
	replica.Pause(t)
	wantUnknown(t, sendOne(t, fx.b, "m1"), "m1")
	say := func() error {
		_, err := fx.b.SendOn(t.Context(), c, broker.Outgoing{MessageID: "m2", Body: []byte("m2")})
		return err
	}
	wantUnknown(t, say(), "m2")
	if err := sendOne(t, fx.b, "m3"); !errors.Is(err, broker.ErrUnreachable) || errors.Is(err, broker.ErrUnknownStored) {
		t.Errorf("a newer one: got %v, want %v", err, broker.ErrUnreachable)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := fx.b.Send(ctx, "work", broker.Outgoing{MessageID: "m1", Body: []byte("m1")})
	wantUnknown(t, err, "m1")
	replica.Resume(t)
	r, err := fx.b.Send(t.Context(), "work", broker.Outgoing{MessageID: "m1", Body: []byte("m1")})
	if err != nil || r[0].SequenceNumber != 1 {
		t.Errorf("the repeat: got %+v, %v; want number 1", r, err)
	}
	if err := say(); err != nil {
		t.Errorf("the repeat on the conversation: %v", err)
	}
	wantReady(t, fx.b, "once", "work", "[m1 m2]")
}

// A repeat writes no message, and must not pass for confirmed because of that.
func TestARepeatedSendIsConfirmedOnlyByWhatTheFirstWrote(t *testing.T) {
	fx, replica := durableFixture(t)
	if err := sendOne(t, fx.b, "m0"); err != nil {
		t.Fatal(err)
	}
	other := fx.open(t) // its connections are new, as that of a repeat is after one broke
	replica.Pause(t)
	key := fx.b.conn.Keys().Prefix("work") + "meta"
	for _, b := range []*Broker{fx.b, other} {
		ctx, sure := b.replicas.Confirming(t.Context(), "work")
		a, err := b.conn.RepeatStrings(ctx, "append", key, b.conn.Now(), "producer", 1, 1, 0, "", "", "m1||", "m1")
		if err != nil || a[1] != "2" {
			t.Fatalf("append: %v, %v", a, err)
		}
		if sure.Met() {
			t.Errorf("the answer %s is confirmed by a replica that stands still", a[0])
		}
	}
	replica.Resume(t)
	wantReady(t, fx.b, "once", "work", "[m0 m1]")
}

func TestATurnThatNoReplicaConfirmsIsSettledAndTold(t *testing.T) {
	fx, replica := durableFixture(t)
	for _, id := range []string{"m0", "m1", "m2"} {
		if err := sendOne(t, fx.b, id); err != nil {
			t.Fatal(err)
		}
	}
	r, err := fx.b.OpenReader(t.Context(), "work", model.ReaderOptions{Slots: 1})
	if err != nil {
		t.Fatal(err)
	}
	var settle []model.Settlement
	ids := []string{}
	turn := func() {
		t.Helper()
		rep, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1, Settle: settle})
		if err != nil {
			t.Fatal(err)
		}
		for _, res := range rep.Results {
			if res.Err != nil || res.Consequence != model.Committed {
				t.Errorf("result %+v, want committed", res)
			}
		}
		settle = nil
		for _, u := range rep.Units {
			ids = append(ids, u.Messages[0].MessageID)
			settle = append(settle, model.Settlement{Unit: u, Verdict: model.VerdictCommit})
		}
	}
	turn()
	replica.Pause(t)
	turn()
	turn()
	turn()
	replica.Resume(t)
	if got := strings.Join(ids, " "); got != "m0 m1 m2" {
		t.Errorf("handed out %s, want each once", got)
	}
	wantReady(t, fx.b, "all are settled", "work", "[]")
	wantEvents(t, fx.b, "work", "not_durable", "wanted confirmed", "1 0") // one for three turns
}

func TestATransmissionStaysAtItsSourceUntilTheTargetsReplicasConfirm(t *testing.T) {
	fx, replica := durableFixture(t)
	setStatus(t, fx.b, "work", broker.QueueOff)
	sendLater(t, fx.b, "p0")
	setStatus(t, fx.b, "work", broker.QueueActive)
	replica.Pause(t)
	transmitHome(t, fx.b)
	wantTransmission(t, fx.b, "queue:work", 1)
	fx.clock.Add(time.Minute.Milliseconds())
	transmitHome(t, fx.b) // the target knows it; the replica still has not confirmed
	wantTransmission(t, fx.b, "queue:work", 1)
	replica.Resume(t)
	redistest.Eventually(t, "the replica confirms", func() bool {
		fx.clock.Add(time.Minute.Milliseconds())
		transmitHome(t, fx.b)
		info, err := fx.b.Queue(t.Context(), "home")
		return err == nil && info.Counts.Transmission == 0
	})
	wantReady(t, fx.b, "once", "work", "[p0]")
}

func TestTheEmbeddedServerRefusesDurable(t *testing.T) {
	b, err := OpenEmbedded(t.Context(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	q := broker.DefaultQueue("q", false)
	q.Durable = 1
	if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("got %v, want %v", err, broker.ErrInvalid)
	}
}
