package turn

import (
	"context"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/server"
)

// owed are names whose units are still to be released, after the caller went on.
type owed struct {
	mu   sync.Mutex // guards stop and closed
	stop []context.CancelFunc
	wg   sync.WaitGroup
	shut bool
}

// Close implements broker.Reader. After a failed call, too, it gives back uncounted what the server has under the reader's names:
// that of a resume that was not answered as well, the old one first, so that a resume which is late is fenced.
func (r *Reader) Close(ctx context.Context) error {
	names := r.leave()
	r.held = map[uint64]*held{}
	return r.readers.conn.Fault("release a reader of "+r.queue, r.readers.giveBack(ctx, r.key, r.lease, names...))
}

// giveBack releases names, in order. When the server does not answer within ctx, it is tried on in the background until the lease must
// have ended: from then on they are left to be reaped.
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

// owe goes on with giveBack for as long as left.
func (rs *Readers) owe(key string, left time.Duration, names []string) {
	ctx, cancel := context.WithTimeout(context.Background(), left)
	rs.owed.mu.Lock()
	defer rs.owed.mu.Unlock()
	if rs.owed.shut {
		cancel()
		return
	}
	rs.owed.stop = append(rs.owed.stop, cancel)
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

// close ends what is still tried.
func (o *owed) close() {
	o.mu.Lock()
	o.shut = true
	stop := o.stop
	o.stop = nil
	o.mu.Unlock()
	for _, f := range stop {
		f()
	}
	o.wg.Wait()
}

// StopGivingBack ends what is still tried after the caller went on.
func (rs *Readers) StopGivingBack() { rs.owed.close() }
