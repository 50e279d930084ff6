package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestAccessTokensAndTheirActor(t *testing.T) {
	proxied(t, func(t *testing.T, b *Broker, _ *redistest.Proxy) {
		cursor, err := b.EventCursor(t.Context())
		must(t, err)
		ctx := broker.WithActor(t.Context(), "token:on call")
		made, err := b.CreateAccessToken(ctx, model.AccessToken{Name: "ci", SHA256: "aa", Role: "send"}, time.Hour)
		if err != nil || made.CreatedBy != "token:on call" || made.ExpiresAt.Sub(made.CreatedAt) != time.Hour {
			t.Fatalf("got %+v, %v", made, err)
		}
		if _, err := b.CreateAccessToken(ctx, model.AccessToken{Name: "ci", SHA256: "bb"}, 0); !errors.Is(err, broker.ErrTokenExists) {
			t.Errorf("the same name again: %v", err)
		}
		set, err := b.AccessTokens(ctx, model.AccessTokenSet{})
		if err != nil || len(set.Tokens) != 1 || set.Tokens[0].SHA256 != "aa" {
			t.Fatalf("got %+v, %v", set, err)
		}
		must(t, b.RevokeAccessToken(ctx, "ci"))
		if set, err = b.AccessTokens(ctx, set); err != nil || len(set.Tokens) != 0 {
			t.Errorf("after the revocation: %+v, %v", set, err)
		}
		if err := b.RevokeAccessToken(ctx, "ci"); !errors.Is(err, broker.ErrUnknownToken) {
			t.Errorf("revoked twice: %v", err)
		}
		must(t, b.SetStatus(ctx, "q", broker.QueueOff))
		var got []string
		must(t, b.Events(ctx, broker.EventQuery{After: cursor}, func(e broker.Event) bool {
			got = append(got, fmt.Sprint(e.Type, " ", e.Fields["client"]))
			return true
		}))
		slices.Sort(got)
		if want := []string{"queue_disabled token:on call", "token_created token:on call", "token_revoked token:on call"}; !slices.Equal(got, want) {
			t.Errorf("got the events %q, want %q", got, want)
		}
	})
}

// commandCounter counts the single commands of a client that have been answered.
type commandCounter struct{ n atomic.Int64 }

func (*commandCounter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (*commandCounter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (c *commandCounter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		defer c.n.Add(1)
		return next(ctx, cmd)
	}
}

func TestWaitingReceivesShareTheirPolls(t *testing.T) {
	b, _ := throughProxy(t, redistest.Shared(t).Addr())
	var commands commandCounter
	b.conn.Redis().AddHook(&commands)
	const receivers = 100
	cost := func(wait time.Duration) int64 {
		before := commands.n.Load()
		var all sync.WaitGroup
		for range receivers {
			all.Go(func() {
				if d, err := b.Receive(t.Context(), "q", model.ReceiveOptions{Wait: wait}); err != nil || len(d) > 0 {
					t.Errorf("got %v, %v", d, err)
				}
			})
		}
		all.Wait()
		return commands.n.Load() - before
	}
	cost(0) // opens the connections
	// Polling alone, each would make four more commands. In line, the worst case is a last receive when it becomes the first at its deadline.
	if once, waiting := cost(0), cost(2200*time.Millisecond); waiting > 2*once+receivers/2 {
		t.Errorf("%d receives cost %d commands without waiting and %d with it", receivers, once, waiting)
	}

	var all sync.WaitGroup
	for range receivers {
		all.Go(func() {
			if d, err := b.Receive(t.Context(), "q", model.ReceiveOptions{Wait: time.Minute}); err != nil || len(d) != 1 {
				t.Errorf("got %v, %v; want one message", d, err)
			}
		})
	}
	for range receivers / 10 {
		_, err := b.Send(t.Context(), "q", make([]broker.Outgoing, 10)...)
		must(t, err)
	}
	all.Wait()
}
