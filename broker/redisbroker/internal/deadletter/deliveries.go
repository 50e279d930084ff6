package deadletter

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
)

// forgetForwarded lets webhooks deliver deleted messages again that had entered through another queue or topic, which a script may
// not reach. reply is empty, or has the lines that scripts/lazy/delivery.lua collects.
func (d *DeadLetters) forgetForwarded(ctx context.Context, reply []string) error {
	if len(reply) == 0 {
		return nil
	}
	_, err := d.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for line := range strings.SplitSeq(reply[0], "\n") {
			delivery, id, _ := strings.Cut(line, "|")
			digest, entrance, _ := strings.Cut(delivery, ".")
			prefix := d.conn.Keys().Prefix(record.Unescape(entrance))
			pipe.Del(ctx, prefix+"ik:"+digest)
			pipe.ZRem(ctx, prefix+"dd", id)
		}
		return nil
	})
	return d.conn.Fault("forget the deliveries of deleted messages", err)
}
