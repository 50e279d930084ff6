package conn

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/server"
	"parley/internal/system/sleep"
)

// DurableWait is how long a call on a queue with durable waits for the replicas. It is well below callTimeout, which bounds the reply.
const DurableWait = time.Second

// Confirmation holds the required and actual replica acknowledgments of a call on a queue with durable: N. It travels in the context,
// so each retry waits again; the last result wins.
type Confirmation struct {
	Want int
	Got  int64

	isDefault bool  // the replicas are those that the master has, and not a queue's setting
	rejected  error // why the server did not run WAIT
}

type confirmationKey struct{}

// Confirming returns a context whose script calls wait for the replicas that c wants, and fill it in.
func Confirming(ctx context.Context, c *Confirmation) context.Context {
	return context.WithValue(ctx, confirmationKey{}, c)
}

// ConfirmationOf returns the Confirmation in ctx, or nil if its calls wait for no replica.
func ConfirmationOf(ctx context.Context) *Confirmation {
	c, _ := ctx.Value(confirmationKey{}).(*Confirmation)
	return c
}

// Met reports whether enough replicas confirmed.
func (c *Confirmation) Met() bool { return c.Got >= int64(c.Want) }

// Missing returns the error for a send that replicas did not confirm. It is treated like a lost reply: an identical retry is deduplicated
// and only waits for the replicas, or stores the message if a failover lost it.
func (c *Confirmation) Missing(queue string) error {
	if c.rejected != nil {
		return fmt.Errorf("%w to WAIT, which the durable queue %q needs: %v", ErrNoAnswer, queue, c.rejected)
	}
	return fmt.Errorf("%w from enough replicas: queue %q is durable: %d, and %d confirmed within %v", ErrNoAnswer, queue, c.Want, c.Got, DurableWait)
}

// waitMillis is the timeout of WAIT. It ends well before ctx does: with a short lease, missing replicas would otherwise look like a dead server.
func (c *Confirmation) waitMillis(ctx context.Context) int64 {
	limit := DurableWait
	if c.isDefault {
		limit = server.ReplicaWait
	}
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	return max(1, limit.Milliseconds()) // 0 waits forever
}

func isRedirect(err error) bool { return server.HasCode(err, "MOVED") || server.HasCode(err, "ASK") }

// evalDurably runs the script and then WAIT on the same connection, since WAIT uses that connection's offset.
func (cl *Client) evalDurably(ctx context.Context, c *Confirmation, cmd *redis.Cmd, key string) (any, error) {
	clustered := cl.Redirects()
	for try := 1; ; try++ {
		node, err := cl.NodeOf(ctx, key)
		if err != nil {
			return nil, err
		}
		start := time.Now()
		wait := redis.NewIntCmd(ctx, "wait", c.Want, c.waitMillis(ctx))
		_, _ = node.Pipelined(ctx, func(p redis.Pipeliner) error { return p.BatchProcess(ctx, cmd, wait) })
		c.Got, c.rejected = wait.Val(), cl.Fault("wait", wait.Err())
		v, err := cmd.Result()
		if err == nil || !clustered {
			return v, err
		}
		// ASK is not followed: this WAIT says nothing about the other node. The caller retries until the slot has moved.
		cl.NoteFailure(start, cmd)
		cl.SeekNode(err)
		if !redis.HasErrorPrefix(err, "MOVED") || c.isDefault || try == server.MaxCallTries {
			return v, err
		}
		sleep.For(ctx, 50*time.Millisecond)
	}
}
