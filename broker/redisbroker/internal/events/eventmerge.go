package events

import (
	"container/heap"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/inspect"
	"parley/broker/redisbroker/internal/record"
)

// merge reads event streams as one, a page of each at a time: with thousands of queues, all that they keep would not fit into memory.
type merge struct {
	events *Events
	after  place  // only events after this position
	till   uint64 // and before this time in ms
	newest bool   // from the newest to the oldest
	heads  []*eventStream
}

// eventStream buffers the events read from one stream and not yet returned.
type eventStream struct {
	queue string // "" for that of the namespace
	page  []redis.XMessage
	want  int64 // requested page size
	last  bool  // the page was short, so no more events follow
	at    place // position of page[0]
}

// A stream's first page is short, since most streams have few events. Each further page is twice as long.
const (
	firstEvents = 16
	mostEvents  = 1000
)

func (m *merge) Len() int { return len(m.heads) }

func (m *merge) Less(i, j int) bool {
	c := m.heads[i].at.compare(m.heads[j].at)
	return c < 0 && !m.newest || c > 0 && m.newest
}

func (m *merge) Swap(i, j int) { m.heads[i], m.heads[j] = m.heads[j], m.heads[i] }

func (m *merge) Push(x any) { m.heads = append(m.heads, x.(*eventStream)) }

func (m *merge) Pop() any {
	last := m.heads[len(m.heads)-1]
	m.heads = m.heads[:len(m.heads)-1]
	return last
}

// open reads the first page of each stream.
func (m *merge) open(ctx context.Context, queues []string) error {
	for some := range slices.Chunk(queues, inspect.QueuesTogether) {
		replies, err := m.events.conn.PipeEach(ctx, some, func(pipe redis.Pipeliner, q string) *redis.XMessageSliceCmd {
			from, to := m.bounds(&eventStream{queue: q})
			return m.read(ctx, pipe, q, from, to, firstEvents)
		})
		if err != nil {
			return m.events.conn.Fault("read events", err)
		}
		for i, q := range some {
			s := &eventStream{queue: q, want: firstEvents}
			s.fill(replies[i].Val())
			if s.locate() {
				m.heads = append(m.heads, s)
			}
		}
	}
	heap.Init(m)
	return nil
}

// bounds returns the range of stream ids that remain to be read from s.
func (m *merge) bounds(s *eventStream) (from, to string) {
	from, to = strconv.FormatUint(m.after.ms, 10)+"-"+strconv.FormatUint(m.after.n, 10), strconv.FormatUint(m.till-1, 10)
	if s.queue <= m.after.queue { // events with equal ids are ordered by queue name
		from = "(" + from
	}
	if len(s.page) > 0 && m.newest {
		to = "(" + s.page[0].ID
	} else if len(s.page) > 0 {
		from = "(" + s.page[0].ID
	}
	return from, to
}

func (m *merge) read(ctx context.Context, c redis.Cmdable, queue, from, to string, n int64) *redis.XMessageSliceCmd {
	key := m.events.conn.Keys().Key("events")
	if queue != "" {
		key = m.events.conn.Keys().Prefix(queue) + "events"
	}
	if m.newest {
		return c.XRevRangeN(ctx, key, to, from, n)
	}
	return c.XRangeN(ctx, key, from, to, n)
}

func (s *eventStream) fill(page []redis.XMessage) {
	s.page, s.last = page, int64(len(page)) < s.want
}

// locate sets at to the position of the page's first event, and returns false if there is none.
func (s *eventStream) locate() bool {
	if len(s.page) == 0 {
		return false
	}
	ms, n, _ := strings.Cut(s.page[0].ID, "-")
	s.at = place{uint64(record.Int(ms)), uint64(record.Int(n)), s.queue}
	return true
}

// next returns the next event across all streams; ok is false after the last.
func (m *merge) next(ctx context.Context) (e broker.Event, ok bool, err error) {
	if len(m.heads) == 0 {
		return e, false, nil
	}
	s := m.heads[0]
	e = eventOf(s.at, s.page[0].Values)
	if len(s.page) > 1 || s.last {
		s.page = s.page[1:]
	} else {
		from, to := m.bounds(s)
		s.want = min(2*s.want, mostEvents)
		page, err := m.read(ctx, m.events.conn.Redis(), s.queue, from, to, s.want).Result()
		if err != nil {
			return e, false, m.events.conn.Fault("read events", err)
		}
		s.fill(page)
	}
	if s.locate() {
		heap.Fix(m, 0)
	} else {
		heap.Pop(m)
	}
	return e, true, nil
}
