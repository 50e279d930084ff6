package inspect

import (
	"context"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// tokenPickup is how long a due token may wait for a reader. At a high rate, the next token is nearly always due already.
const tokenPickup = 100 * time.Millisecond

// fillNextToken adds when ready messages that wait for a rate limit get their next token.
func (qs *Queues) fillNextToken(ctx context.Context, prefix string, i *broker.QueueInfo) error {
	var next int64
	if i.Counts.Ready > 0 && i.RateLimit.Rate.Count > 0 {
		v, err := qs.conn.Redis().HMGet(ctx, prefix+"meta", "throttled").Result()
		if err != nil {
			return err
		}
		next = record.Int(conn.ToStrings(v)[0])
	}
	if i.Counts.Ready > 0 && i.Fairness.Rate.Count > 0 {
		first, err := qs.conn.Redis().ZRangeWithScores(ctx, prefix+"fair:throttled", 0, 0).Result()
		if err != nil {
			return err
		}
		if len(first) > 0 {
			next = max(next, int64(first[0].Score))
		}
	}
	if next > i.At.Add(-tokenPickup).UnixMilli() {
		i.NextToken = time.UnixMilli(max(next, i.At.UnixMilli()))
	}
	return nil
}
