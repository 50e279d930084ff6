package conn

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// PipeEach sends the commands that add makes for each item in one pipeline. It returns them in the order of items, also with an
// error, which is that of the first command that failed.
func (cl *Client) PipeEach[Item, Reply any](ctx context.Context, items []Item, add func(redis.Pipeliner, Item) Reply) ([]Reply, error) {
	pipe, replies := cl.Redis().Pipeline(), make([]Reply, len(items))
	for i, item := range items {
		replies[i] = add(pipe, item)
	}
	_, err := pipe.Exec(ctx)
	return replies, err
}
