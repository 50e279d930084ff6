package schedule

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/system/sleep"
)

// A failover on a Cluster can lose a write to the registry but not to the queue, or the reverse. So both keep the sum of the digests of the
// queue's schedules, which reveals such a loss without reading any schedule.

// Mismatch is a queue whose checksum is not the registry's.
type Mismatch struct{ Queue, Want, Got string }

// settleTime is how long a mismatch must stay the same before it is no longer considered a change in progress.
const settleTime = 200 * time.Millisecond

// Mismatches compares the queues with the registry. With an error it still returns those of the nodes that answered.
func (r *Registry) Mismatches(ctx context.Context, queues []string) ([]Mismatch, error) {
	before, err := r.compare(ctx, queues)
	if len(before) == 0 {
		return nil, err
	}
	sleep.For(ctx, settleTime)
	after, err := r.compare(ctx, queues)
	return slices.DeleteFunc(after, func(m Mismatch) bool { return !slices.Contains(before, m) }), err
}

func (r *Registry) compare(ctx context.Context, queues []string) (found []Mismatch, failed error) {
	for page := range slices.Chunk(queues, conn.MaxArguments) {
		more, err := r.comparePage(ctx, page)
		found, failed = append(found, more...), cmp.Or(failed, err)
	}
	return found, failed
}

func (r *Registry) comparePage(ctx context.Context, queues []string) (found []Mismatch, failed error) {
	pipe, got := r.conn.Redis().Pipeline(), make([]*redis.SliceCmd, len(queues))
	want := pipe.HMGet(ctx, r.key("schedules:sums"), queues...)
	for i, queue := range queues {
		got[i] = pipe.HMGet(ctx, r.conn.Keys().Prefix(queue)+"rsdr", "")
	}
	_, failed = pipe.Exec(ctx)
	for i, sum := range conn.ToStrings(want.Val()) {
		if has := conn.ToStrings(got[i].Val()); len(has) == 1 && has[0] != sum {
			found = append(found, Mismatch{queues[i], sum, has[0]})
		}
	}
	return found, failed
}

// Resync gives a queue exactly the schedules that the registry has for it. It reads all of them, a page at a time.
func (r *Registry) Resync(ctx context.Context, queue string) error {
	// Pending changes come first: they explain most mismatches, and a queue that rejects them fails here, before the expensive part.
	err := r.eachPending(ctx, func(name string, _ int64, queues []string) error {
		if !slices.Contains(queues, queue) {
			return nil
		}
		return r.complete(ctx, name)
	})
	if err != nil {
		return err
	}
	if found, err := r.compare(ctx, []string{queue}); len(found) == 0 {
		return r.conn.Fault("read the schedules", err)
	}
	for after := ""; ; {
		names, err := r.NamesOn(ctx, []string{queue}, after, namesPerRead)
		if err == nil {
			err = r.resyncSome(ctx, queue, names)
		}
		if err != nil {
			return err
		}
		if len(names) < namesPerRead {
			break
		}
		after = names[len(names)-1]
	}
	return r.scan(ctx, r.conn.Keys().Prefix(queue)+"rsdr", func(names, _ []string) error {
		for i := range names {
			names[i] = record.Unescape(names[i])
		}
		return r.resyncSome(ctx, queue, slices.DeleteFunc(names, func(name string) bool { return name == "" }))
	})
}

// resyncSome completes those of the names whose copy in the queue is missing, outdated or should not be there.
func (r *Registry) resyncSome(ctx context.Context, queue string, names []string) error {
	entries, err := r.readAll(ctx, names)
	if err != nil {
		return err
	}
	copies, err := r.conn.HashFields(ctx, r.conn.Keys().Prefix(queue)+"rsdr", record.EscapeAll(names))
	if err != nil {
		return r.conn.Fault("read the schedules", err)
	}
	for i, stored := range conn.ToStrings(copies) {
		if e := entries[i]; e.queue == queue && strings.HasPrefix(stored, e.cron+"|"+e.digest+"|") {
			continue
		}
		if err := r.complete(ctx, names[i], queue); err != nil {
			return err
		}
	}
	return nil
}
