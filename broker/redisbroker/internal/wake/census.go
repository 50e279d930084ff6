package wake

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
)

const (
	censusInterval = 5 * time.Second
	censusTimeout  = 2 * time.Second
	// olderGrace is how long older clients must stay away. After a failover they take a moment to subscribe again.
	olderGrace = 15 * time.Second
)

// countOlder returns how many of a node's clients have subscribed to the first channel and not to the second. Clients ignore the empty
// payload. PUBSUB NUMSUB would need a permission that existing ACL users lack.
const countOlder = `return redis.call('PUBLISH', ARGV[1], '') - redis.call('PUBLISH', ARGV[2], '')`

// Census finds clients of older releases by their subscriptions, because their hosts have no heartbeat without a plugin.
type Census struct {
	conn    *conn.Client
	channel string // to which only newer clients subscribe
	first   sync.Once

	mu         sync.Mutex // guards the fields below
	triedAt    time.Time
	takenAt    time.Time
	foundOlder bool      // by the last count
	trustedAt  time.Time // the end of olderGrace
}

// NewCensus returns a Census of the clients in the namespace of conn that do not subscribe to channel.
func NewCensus(conn *conn.Client, channel string) *Census {
	return &Census{conn: conn, channel: channel}
}

// HasOlder reports whether an older client is connected, or may be. While Redis does not answer, the last count stands.
func (c *Census) HasOlder(ctx context.Context) bool {
	c.first.Do(func() { c.refresh(ctx, time.Now()) }) // only the first count makes other callers wait
	c.refresh(ctx, time.Now())
	c.mu.Lock()
	defer c.mu.Unlock()
	isInGrace := c.takenAt.Before(c.trustedAt) // measured at the last count, so that an outage does not use up olderGrace
	return c.takenAt.IsZero() || c.foundOlder || isInGrace
}

// refresh recounts the older clients if the last count is stale.
func (c *Census) refresh(ctx context.Context, now time.Time) {
	c.mu.Lock()
	isDue := now.Sub(c.triedAt) >= censusInterval
	if isDue {
		c.triedAt = now
	}
	c.mu.Unlock()
	if !isDue {
		return
	}
	foundOlder, err := findWithout(ctx, c.conn, c.channel)
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.foundOlder && !foundOlder {
		c.trustedAt = now.Add(olderGrace)
	}
	c.takenAt, c.foundOlder = now, foundOlder
}

// FindOlder reports whether a client of release 0.5 or earlier is connected now.
func FindOlder(ctx context.Context, c *conn.Client) (bool, error) {
	return findWithout(ctx, c, c.Keys().CensusChannel())
}

// FindClaimless reports whether a client of release 0.6 or earlier is connected now.
func FindClaimless(ctx context.Context, c *conn.Client) (bool, error) {
	return findWithout(ctx, c, c.Keys().ClaimsChannel())
}

// FindOverlapping reports whether a client of release 0.8 or earlier is connected now. It ignores overlap: skip and on_full_target: wait.
func FindOverlapping(ctx context.Context, c *conn.Client) (bool, error) {
	return findWithout(ctx, c, c.Keys().DialogKeysChannel())
}

// FindPayloadless reports whether a client of release 0.9 or earlier is connected now. It cannot read a packed module.
func FindPayloadless(ctx context.Context, c *conn.Client) (bool, error) {
	return findWithout(ctx, c, c.Keys().PayloadsChannel())
}

func findWithout(ctx context.Context, c *conn.Client, channel string) (bool, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), censusTimeout)
	defer cancel()
	var found atomic.Bool
	err := c.EachMaster(ctx, func(node redis.Cmdable) error {
		older, err := node.Eval(ctx, countOlder, nil, c.Keys().Channel(), channel).Int()
		if older > 0 {
			found.Store(true)
		}
		return err
	})
	return found.Load(), err
}
