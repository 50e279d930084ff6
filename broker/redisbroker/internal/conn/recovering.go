package conn

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

const (
	// recoveringCode begins the error of a script that met the recovery fence. The name of a database and the cause follow.
	recoveringCode = "RECOVERING"
	// fenceWait covers an ordinary sweep, and ends before the timeouts of the callers.
	fenceWait = 4 * time.Second
	fencePoll = 100 * time.Millisecond
)

// ErrFenced is wrapped by the error of a call that did nothing, because its queue is behind the recovery fence.
var ErrFenced = errors.New("try again when it has ended")

// awaitFence repeats call while it meets the recovery fence. It gives up before ctx ends, since a call that ctx cuts short has an unknown outcome.
func (cl *Client) awaitFence(ctx context.Context, key string, call func() (any, error)) (any, error) {
	giveUp := time.Now().Add(fenceWait)
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < fenceWait+2*fencePoll {
		giveUp = deadline.Add(-2 * fencePoll)
	}
	for {
		if !sleep.For(ctx, fencePoll) {
			return nil, ctx.Err()
		}
		v, err := call()
		if !isFenced(err) {
			return v, err
		} else if time.Now().After(giveUp) {
			return nil, cl.fenceError(key, err)
		}
	}
}

func isFenced(err error) bool { return err != nil && server.HasCode(err, recoveringCode) }

func (cl *Client) fenceError(key string, reply error) error {
	_, details, _ := strings.Cut(reply.Error(), " ")
	name, cause, _ := strings.Cut(details, " ")
	database := record.Unescape(name)
	queue := cl.Keys().QueueOf(strings.TrimSuffix(key, "meta"))
	e := broker.ErrUnreachable.With("nothing was done: %s, and queue %q waits for the recovery of database %s", cause, queue, database)
	return fmt.Errorf("%w; %w", e.WithHint(" (if this lasts, check that the database and one of its hosts are up; the last resort is %s)",
		english.Command("database lift-fence %s", database)), ErrFenced)
}
