package turn

import (
	"context"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/server"
)

// owed tracks background releases of readers' units, which continue after the caller has returned.
type owed struct {
	mu sync.Mutex // so that none starts once StopGivingBack waits
	wg sync.WaitGroup
}

// Close implements model.Reader. Even after a failed call, it releases uncounted everything that the server holds under the
// reader's names, including the new name of an unanswered resume. The old name goes first, so that a late resume is fenced.
func (r *Reader) Close(ctx context.Context) error {
	names := r.leave()
	r.held = map[uint64]*held{}
	return r.readers.conn.Fault("release a reader of "+r.queue, r.readers.giveBack(ctx, r.key, r.lease, names...))
}

// giveBack releases the units of the named readers, in order. If the server does not answer within ctx, it retries in the background
// until the lease has expired; then they are left to the reaper.
func (rs *Readers) giveBack(ctx context.Context, key string, lease time.Duration, names ...string) error {
	start := time.Now()
	for i, name := range names {
		_, err := rs.conn.Repeat(ctx, "release", key, rs.conn.Now(), name)
		if err == nil {
			continue
		}
		if server.Infrastructure(err) {
			rs.owe(key, lease-time.Since(start), names[i:])
		}
		return err
	}
	return nil
}

// owe retries giveBack in the background for the duration left, or until the client is closed.
func (rs *Readers) owe(key string, left time.Duration, names []string) {
	rs.owed.mu.Lock()
	defer rs.owed.mu.Unlock()
	if rs.conn.Life().Err() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(rs.conn.Life(), left)
	rs.owed.wg.Go(func() {
		defer cancel()
		for _, name := range names {
			err := server.Patiently(ctx, left, server.Infrastructure, func(ctx context.Context) error {
				_, err := rs.conn.Run(ctx, "release", key, rs.conn.Now(), name)
				return err
			})
			if err != nil {
				return
			}
		}
	})
}

// StopGivingBack waits until the background retries of releases have stopped. Call it after conn.Client.EndCalls.
func (rs *Readers) StopGivingBack() {
	rs.owed.mu.Lock()
	defer rs.owed.mu.Unlock()
	rs.owed.wg.Wait()
}
