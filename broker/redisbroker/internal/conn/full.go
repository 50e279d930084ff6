package conn

import (
	"context"
	"time"

	"parley/broker/redisbroker/internal/server"
)

// Bounds on making room for one call.
const (
	roomTries   = 5
	roomTimeout = 4 * time.Second // longer than the 2 s for which a finished job is spared
)

// WithRoom makes a call that writes to key. If Redis is full, it has MakeRoom free memory and calls again.
func (cl *Client) WithRoom(ctx context.Context, key string, call func() error) error {
	err := call()
	if !server.IsFull(err) || cl.MakeRoom == nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	for rejections := 1; server.IsFull(err) && rejections <= roomTries && cl.MakeRoom(limited, key, rejections); rejections++ {
		if ctx.Err() != nil { // the rejection says that nothing was stored, which the context's error would not
			break
		}
		err = call()
	}
	return err
}
