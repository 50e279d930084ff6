package redisbroker

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// rangeCounter counts how many streams were read.
type rangeCounter struct{ n atomic.Int64 }

func (c *rangeCounter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (c *rangeCounter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		c.note(cmd)
		return next(ctx, cmd)
	}
}

func (c *rangeCounter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			c.note(cmd)
		}
		return next(ctx, cmds)
	}
}

func (c *rangeCounter) note(cmd redis.Cmder) {
	if cmd.Name() == "xrange" {
		c.n.Add(1)
	}
}

// TestFollowersShareOneTail: followers of one process read the streams once for all, and only when something happened.
func TestFollowersShareOneTail(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b, err := Open(ctx, Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	const queues, followers, changes = 20, 10, 5
	var defs broker.Definitions
	for i := range queues {
		defs.Queues = append(defs.Queues, broker.DefaultQueue(fmt.Sprint("q", i), false))
	}
	if _, err := b.Apply(ctx, defs, false); err != nil {
		t.Fatal(err)
	}
	told := make(chan string, 1000)
	for range followers {
		go func() {
			_ = b.Events(ctx, broker.EventQuery{Follow: true}, func(e broker.Event) bool {
				told <- e.Queue
				return true
			})
		}()
	}
	disable := func(queue string) {
		t.Helper()
		if err := b.SetStatus(ctx, queue, broker.QueueDisabled); err != nil {
			t.Fatal(err)
		}
		for range followers {
			if q := <-told; q != queue {
				t.Fatalf("told of %s, want %s", q, queue)
			}
		}
	}
	disable("q0") // now all of them follow
	var count rangeCounter
	b.conn.Redis().AddHook(&count)
	for i := range changes {
		disable(fmt.Sprint("q", i+1))
	}
	// Each change is one look; what was going on when the counting began is another.
	if n, most := count.n.Load(), int64((changes+2)*(queues+1)); n < queues || n > most {
		t.Errorf("%d changes on %d queues: %d streams read for %d followers, want at most %d", changes, queues, n, followers, most)
	}
}
