package redisbroker

import (
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// The tests with the real release 0.1 are in the module compat. These cover what its command line cannot produce.

func TestHostRecountsAfterAnOldSender(t *testing.T) {
	clients(t, func(t *testing.T, open func() *Broker) {
		b, ctx := open(), t.Context()
		db, meta := b.conn.Redis(), b.conn.Keys().Prefix("q")+"meta"
		changesOf(t, b, queues("q"))
		_, err := b.Send(ctx, "q", broker.Outgoing{Body: []byte("x"), Properties: map[string]string{"k": "v"}})
		must(t, err)
		must(t, db.Incr(ctx, b.conn.Keys().Key("boot")).Err())
		for _, step := range []struct{ when, stored, want string }{
			{"while the sender may be writing", "1", "1"},
			{"after a quiet interval", "1", "3"},
			{"after a sender that stayed connected", "-2", "3"},
		} {
			must(t, db.HSet(ctx, meta, "bytes", step.stored).Err())
			must(t, b.migrator.Run(ctx))
			if got := db.HGet(ctx, meta, "bytes").Val(); got != step.want {
				t.Errorf("%s: bytes is %s, want %s", step.when, got, step.want)
			}
		}
	})
}

func TestOldTokenOfSeveralMessages(t *testing.T) {
	for verdict, left := range map[broker.Verdict]int64{broker.VerdictCommit: 0, broker.VerdictRollback: 2} {
		clients(t, func(t *testing.T, open func() *Broker) {
			b, ctx := open(), t.Context()
			db, p := b.conn.Redis(), b.conn.Keys().Prefix("q")
			changesOf(t, b, queues("q"))
			_, err := b.Send(ctx, "q", broker.Outgoing{SessionID: "a"}, broker.Outgoing{SessionID: "a"})
			must(t, errors.Join(err,
				db.Do(ctx, "XREADGROUP", "GROUP", "w", "p:OLD", "STREAMS", p+"s:5", ">").Err(),
				db.ZAdd(ctx, p+"rd", redis.Z{Member: "p:OLD", Score: float64(time.Now().Add(time.Hour).UnixMilli())}).Err(),
				db.HSet(ctx, p+"win", "p:OLD", "#1\n0 1-0,2-0 s:a\n").Err(),
				db.HSet(ctx, p+"lock", "s:a", "p:OLD").Err(),
				db.HSet(ctx, p+"meta", "ready", 0, "locked", 2).Err()))
			s := broker.TokenSettlement{Token: "p:OLD~0", Settlement: broker.Settlement{Verdict: verdict}}
			results, err := b.SettleMany(ctx, "q", []broker.TokenSettlement{s, s})
			if err != nil || results[0].Err != nil || !errors.Is(results[1].Err, broker.ErrLockLost) {
				t.Errorf("settled twice: %+v, %v", results, err)
			}
			if rep, err := b.Audit(ctx); err != nil || len(rep.Differences) > 0 || rep.Messages != left {
				t.Errorf("audit: %+v, %v; want %d messages", rep, err, left)
			}
		})
	}
}
