package redisbroker

import (
	"context"
	"errors"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
)

// cancelAfter is a hook that ends the context of a call once it has had so many replies.
type cancelAfter struct {
	replies int
	cancel  context.CancelFunc
}

type cancelAfterKey struct{}

func (*cancelAfter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (*cancelAfter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (*cancelAfter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if call, isWatched := ctx.Value(cancelAfterKey{}).(*cancelAfter); isWatched {
			call.replies--
			if call.replies == 0 {
				call.cancel()
			}
		}
		return err
	}
}

func TestAResubmitOfATransferDeadLetterMayBeCancelledAfterAnyReply(t *testing.T) {
	t.Parallel()
	x, path := fullBarredQueue(t, nil), broker.FormatTransferDeadLetterPath("from")
	x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: barred, Message: broker.Outgoing{Body: []byte("x")}}})
	letters, err := x.b.List(t.Context(), path, 0, 1)
	x.ok(err)
	_, err = x.b.Purge(t.Context(), barred)
	x.ok(err)
	x.b.conn.Redis().AddHook(new(cancelAfter))

	for replies := 1; ; replies++ {
		ctx, cancel := context.WithCancel(t.Context())
		ctx = context.WithValue(ctx, cancelAfterKey{}, &cancelAfter{replies, cancel})
		_, err := x.b.Resubmit(ctx, path, letters[0].SequenceNumber)
		cancel()
		if err == nil && replies == 1 {
			t.Fatal("no call was cancelled")
		}
		if !errors.Is(err, context.Canceled) {
			x.ok(err)
			break
		}
	}
	x.wantCounts(barred, broker.Counts{Ready: 1})
	x.audit()
}
