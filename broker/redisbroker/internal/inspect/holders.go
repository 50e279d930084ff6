package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// timedReaders is for how many readers a queue inspection determines since when they hold their messages.
const timedReaders = 500

// holders returns who has locked messages of a queue, one entry per host or client.
func (qs *Queues) holders(ctx context.Context, prefix string, now time.Time, locked int64) ([]broker.Holder, error) {
	if locked == 0 {
		return nil, nil
	}
	lanes, _, err := qs.messages.lanes(ctx, prefix)
	if err != nil {
		return nil, err
	}
	counts := map[string]int64{}
	oldest := map[string]*redis.XPendingExtCmd{}
	for _, lane := range lanes {
		x, err := qs.conn.Redis().XPending(ctx, prefix+"s:"+lane, record.ConsumerGroup).Result()
		if err != nil && !server.IsNil(err) && !server.HasCode(err, "NOGROUP") {
			return nil, qs.conn.Fault("look at readers", err)
		}
		if err != nil || x == nil {
			continue
		}
		_, err = qs.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for name, n := range x.Consumers {
				if !record.IsReader(name) {
					continue
				}
				counts[name] += n
				if len(oldest) < timedReaders {
					oldest[name] = pipe.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: prefix + "s:" + lane, Group: record.ConsumerGroup, Start: "-", End: "+", Count: 1, Consumer: name})
				}
			}
			return nil
		})
		if err != nil && !server.IsNil(err) {
			return nil, qs.conn.Fault("look at readers", err)
		}
	}
	unlisted, err := qs.messages.unlisted(ctx, prefix)
	if err != nil {
		return nil, err
	}
	since := map[string]time.Time{}
	for name, window := range unlisted.Windows {
		if messages, oldest := heldBy(window); messages > 0 {
			counts[name], since[name] = messages, oldest
		}
	}
	all, err := qs.messages.nameReaders(ctx, prefix, counts)
	if err != nil {
		return nil, err
	}
	for name, h := range all {
		h.Since = since[name]
		if o := oldest[name]; o != nil && len(o.Val()) > 0 {
			h.Since = earlier(h.Since, now.Add(-o.Val()[0].Idle))
		}
	}
	return together(all), nil
}

// nameReaders maps each reader's name in Redis to its host or client and its lock times.
func (ms *Messages) nameReaders(ctx context.Context, prefix string, counts map[string]int64) (map[string]*broker.Holder, error) {
	out := make(map[string]*broker.Holder, len(counts))
	ends, records := map[string]*redis.FloatCmd{}, map[string]*redis.StringCmd{}
	_, err := ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for name := range counts {
			ends[name] = pipe.ZScore(ctx, prefix+"rd", name)
			if record.IsToken(name) {
				records[name] = pipe.HGet(ctx, prefix+"win", name)
			}
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return nil, ms.conn.Fault("look at readers", err)
	}
	for name, n := range counts {
		h := &broker.Holder{Name: record.ClientOf(name), Host: records[name] == nil, Messages: n}
		if !h.Host {
			h.Name = record.ParseToken(records[name].Val()).Client
		}
		if ends[name].Err() == nil {
			h.Until = record.ScoreTime(ends[name].Val())
		}
		out[name] = h
	}
	return out, nil
}

// together merges all readers of a host or client into one entry, longest-held first.
func together(readers map[string]*broker.Holder) []broker.Holder {
	type who struct {
		name string
		host bool
	}
	by := map[who]*broker.Holder{}
	for _, r := range readers {
		h := by[who{r.Name, r.Host}]
		if h == nil {
			by[who{r.Name, r.Host}] = r
			continue
		}
		h.Messages += r.Messages
		h.Since, h.Until = earlier(h.Since, r.Since), earlier(h.Until, r.Until)
	}
	out := make([]broker.Holder, 0, len(by))
	for _, h := range by {
		out = append(out, *h)
	}
	slices.SortFunc(out, func(x, y broker.Holder) int { return cmp.Or(x.Since.Compare(y.Since), strings.Compare(x.Name, y.Name)) })
	return out
}

// earlier returns the earlier of two times, ignoring one that is zero.
func earlier(x, y time.Time) time.Time {
	if x.IsZero() || !y.IsZero() && y.Before(x) {
		return y
	}
	return x
}

// fillHolders resolves the Holder of locked messages, which until then has only a reader's name and how long it has held each. For ready
// messages it reports who holds their group, or that dead letters park it.
func (ms *Messages) fillHolders(ctx context.Context, prefix string, msgs []broker.Message) error {
	if err := ms.fillGroups(ctx, prefix, msgs); err != nil {
		return err
	}
	counts := map[string]int64{}
	for i := range msgs {
		if msgs[i].Holder != nil {
			counts[msgs[i].Holder.Name] = 1
		}
	}
	if len(counts) == 0 {
		return nil
	}
	readers, err := ms.nameReaders(ctx, prefix, counts)
	if err != nil {
		return err
	}
	now, err := ms.conn.Time(ctx, prefix)
	if err != nil {
		return err
	}
	for i := range msgs {
		h := msgs[i].Holder
		if h == nil {
			continue
		}
		r := readers[h.Name]
		h.Name, h.Host, h.Until = r.Name, r.Host, r.Until
		if !h.Since.IsZero() {
			h.Since = now.Add(-time.Duration(h.Since.UnixNano())).UTC()
		}
	}
	return nil
}

// fillGroups sets the Holder of ready messages to the reader that has locked their group.
func (ms *Messages) fillGroups(ctx context.Context, prefix string, msgs []broker.Message) error {
	var groups []string
	var of []*broker.Message
	for i := range msgs {
		if m := &msgs[i]; m.Status == broker.StatusReady && m.SessionID+m.Group != "" {
			groups, of = append(groups, record.RestingName(m)), append(of, m)
		}
	}

	locks, err := ms.conn.HashFields(ctx, prefix+"lock", groups)
	if err != nil {
		return ms.conn.Fault("look at groups", err)
	}
	for i, lock := range conn.ToStrings(locks) {
		m, l := of[i], record.ParseLock(lock)
		if m.Parked = l.State == record.LockParked; l.Holder != "" {
			m.Holder = &broker.Holder{Name: l.Holder}
		}
	}
	return nil
}
