package postgres

import (
	"context"
	"testing"

	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

// leavesReceipts applies none at the first two tries, as a Redis does whose recovery fence is up.
type leavesReceipts struct {
	*redisbroker.Broker
	tries int
}

func (b *leavesReceipts) ApplyReceipt(ctx context.Context, queue string, r *model.DatabaseReceipt) (bool, error) {
	if b.tries++; b.tries <= 2 {
		return false, nil
	}
	return b.Broker.ApplyReceipt(ctx, queue, r)
}

func TestTheClockWaitsUntilAnOutboxRowIsInRedis(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	f := NewFixture(InPlace, t.Errorf)
	db := must(f.Open(t.Context(), &leavesReceipts{Broker: r.b}, Options{Name: "shop", URL: r.pg.URL, Namespace: "shop", Outbox: true}, false))
	defer db.Close()
	if err := db.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantWait := func(when string, want bool) {
		t.Helper()
		if waitsFor := must(f.WatchOutbox()(t.Context())); (waitsFor != "") != want {
			t.Errorf("%s the clock waits for %q", when, waitsFor)
		}
	}
	wantWait("at first", false)
	pgtest.Exec(t, r.pg.OwnerURL, "INSERT INTO parley.outbox (queue) VALUES ('out')")
	wantWait("with a row", true)
	must(db.relay(t.Context(), "out"))
	wantWait("with a receipt that Redis lacks", true)
	wantWait("when the receipt has just been applied", true)
	wantWait("in the end", false)
	if must(r.b.Queue(t.Context(), "out")).Oldest.IsZero() {
		t.Error("the queue has no message")
	}
}
