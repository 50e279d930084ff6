package catalog

import (
	"context"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// StatusCmd is a read of a queue's status, which format 4 keeps in another field than earlier formats.
type StatusCmd struct{ fields *redis.SliceCmd }

// ReadStatus reads the status of the queue at prefix, at once or as part of a pipeline.
func ReadStatus(ctx context.Context, client redis.Cmdable, prefix string) StatusCmd {
	return StatusCmd{client.HMGet(ctx, prefix+"meta", "status", "state")}
}

// Result returns the status, which is empty if the queue has no keys.
func (c StatusCmd) Result() (broker.QueueStatus, error) {
	for _, field := range c.fields.Val() {
		if status, ok := field.(string); ok {
			return broker.QueueStatus(status), nil
		}
	}
	return "", c.fields.Err()
}

// Required is Result, with redis.Nil for a queue without keys.
func (c StatusCmd) Required() (broker.QueueStatus, error) {
	status, err := c.Result()
	if status == "" && err == nil {
		err = redis.Nil
	}
	return status, err
}
