package events

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/system/sleep"
)

// Tail caches the newest events for all followers in this process: the first one notified reads for all. It is complete between two times on
// the server's clock. A follower that lags behind that range reads the streams itself.
type Tail struct {
	turn     chan struct{} // semaphore held by the reader; guards the fields below
	from, to uint64        // ms; 0: nothing was read yet
	list     []broker.Event
	news     uint64 // hub.NewsSoFar at the last read
}

const (
	tailEvents = 1000 // events cached for slower followers
	// Reading many queues' streams takes a while. The pause after a read is this many times as long, so that followers of busy queues do not
	// monopolize the server.
	tailRest  = 10
	tailRetry = time.Second

	clocksApart = 100 * time.Millisecond // clock skew between Cluster masters that is tolerated without delaying events
)

// read returns the current tail: list has every event from the time from up to, but excluding, to. late means that more may already have
// happened on a Cluster master whose clock is behind.
func (t *Tail) read(ctx context.Context, b *Events) (list []broker.Event, from, to uint64, late bool, err error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil, 0, 0, false, ctx.Err()
	}
	news := b.hub.NewsSoFar()
	if t.to > 0 && t.news == news {
		return t.list, t.from, t.to, false, nil
	}
	now, last, err := b.settledTime(ctx)
	if err != nil {
		return nil, 0, 0, false, err
	}
	if t.to == 0 || now < t.to || len(t.list) > tailEvents { // a follower that missed the dropped events reads them itself
		t.from, t.to, t.list = now, now, nil
	}
	if _, err = b.keptEvents(ctx, &broker.EventQuery{}, before(t.to), now, func(e broker.Event) bool {
		t.list = append(t.list, e)
		return true
	}); err != nil {
		t.to = 0
		return nil, 0, 0, false, err
	}
	t.to = now
	if late = now <= last; !late {
		t.news = news
	}
	return t.list, t.from, t.to, late, nil
}

// settledTime waits until the server's clock has passed everything written before the call, and returns it in ms. On a Cluster with clock skew
// it waits only briefly: first is the earliest clock, and last the latest at which something may have been written.
func (es *Events) settledTime(ctx context.Context) (first, last uint64, err error) {
	begun := time.Now()
	if _, last, err = es.mastersTime(ctx); err != nil {
		return 0, 0, es.conn.Fault("read the clock", err)
	}
	for err == nil && first <= last && (first == 0 || !es.conn.Clustered() || time.Since(begun) < clocksApart) {
		first, _, err = es.mastersTime(ctx)
	}
	return first, last, es.conn.Fault("read the clock", err)
}

// mastersTime is the earliest and the latest clock, in ms, of all servers that have queues.
func (es *Events) mastersTime(ctx context.Context) (first, last uint64, err error) {
	var mu sync.Mutex // guards first and last
	err = es.conn.EachMaster(ctx, func(c redis.Cmdable) error {
		t, err := c.Time(ctx).Result()
		if err != nil {
			return err
		}
		ms := uint64(max(1, t.UnixMilli()))
		mu.Lock()
		defer mu.Unlock()
		if first == 0 || ms < first {
			first = ms
		}
		last = max(last, ms)
		return nil
	})
	if first > 0 {
		err = nil // an unreachable master produces no events
	}
	return first, last, err
}

// follow calls yield with the stored events past the position after, then with new ones, until ctx ends. It waits while the
// server is unreachable.
func (es *Events) follow(ctx context.Context, q broker.EventQuery, after place, yield func(broker.Event) bool) error {
	news := make(chan struct{}, 1)
	defer es.hub.ListenNews(func() { sleep.Wake(news) })()
	said := false
	for {
		begun := time.Now()
		next, more, late, err := es.eventsUpToNow(ctx, &q, after, yield)
		if ctx.Err() != nil || !more && err == nil {
			return nil //nolint:nilerr // the caller ended it
		}
		after = next
		rest := tailRest * time.Since(begun)
		switch {
		case err != nil && !errors.Is(err, broker.ErrUnreachable):
			return err
		case late:
			rest = tailRetry
		case err != nil:
			if !said {
				es.conn.Log("events cannot be read; it is tried again", "error", err)
			}
			said, rest = true, tailRetry
		default:
			q.Last, said = 0, false
			select {
			case <-news:
			case <-ctx.Done():
				return nil
			}
		}
		sleep.For(ctx, rest)
	}
}

// eventsUpToNow calls yield with the events past the position after, and returns the position to resume from.
func (es *Events) eventsUpToNow(ctx context.Context, q *broker.EventQuery, after place, yield func(broker.Event) bool) (next place, more, late bool, err error) {
	list, from, to, late, err := es.tail.read(ctx, es)
	if err != nil {
		return after, true, false, err
	}
	told := func(e broker.Event) bool {
		if p, err := parsePlace(e.ID); err == nil {
			after = p // so that a failure in the middle repeats nothing
		}
		return yield(e)
	}
	if q.Last > 0 || after.compare(before(from)) < 0 {
		more, err = es.keptEvents(ctx, q, after, to, told)
		if err != nil || !more {
			return after, more, false, err
		}
		return before(to), true, late, nil
	}
	for i := range list {
		if p, _ := parsePlace(list[i].ID); p.compare(after) > 0 && wanted(q, &list[i]) && !told(list[i]) {
			return after, false, false, nil
		}
	}
	return before(to), true, late, nil
}
