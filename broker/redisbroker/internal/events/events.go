package events

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/wake"
)

// Events reads the events of all queues as one sequence, and follows them.
type Events struct {
	hub  *wake.Hub
	conn *conn.Client
	dir  *catalog.Directory
	tail *Tail
}

// New returns an Events whose followers share one Tail.
func New(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory) *Events {
	return &Events{hub: hub, conn: conn, dir: dir, tail: &Tail{turn: make(chan struct{}, 1)}}
}

// place is an event's position in the merged sequence. Each queue has its own event stream, since a script cannot reach other slots, and the
// namespace has one for events of no existing queue. They are merged by stream id, which comes from the server's clock.
type place struct {
	ms, n uint64
	queue string
}

func (p place) compare(o place) int {
	return cmp.Or(cmp.Compare(p.ms, o.ms), cmp.Compare(p.n, o.n), strings.Compare(p.queue, o.queue))
}

// String is the ID of the event: <ms>-<n>/<queue>, without the slash when it is of the namespace.
func (p place) String() string {
	id := strconv.FormatUint(p.ms, 10) + "-" + strconv.FormatUint(p.n, 10)
	if p.queue != "" {
		id += "/" + record.Escape(p.queue)
	}
	return id
}

// before returns the position just before all events of the millisecond ms.
func before(ms uint64) place { return place{ms - 1, math.MaxUint64, "\xff"} }

// orBehind is the later of two places.
func (p place) orBehind(o place) place {
	if p.compare(o) < 0 {
		return o
	}
	return p
}

// parsePlace reads the ID of an event.
func parsePlace(id string) (place, error) {
	at, queue, _ := strings.Cut(id, "/")
	ms, n, ok := strings.Cut(at, "-")
	p := place{queue: record.Unescape(queue)}
	var err, err2 error
	p.ms, err = strconv.ParseUint(ms, 10, 64)
	p.n, err2 = strconv.ParseUint(n, 10, 64)
	if !ok || err != nil || err2 != nil {
		return p, broker.ErrInvalid.With("%q is not the id of an event, such as 1772366400000-0/shop", id)
	}
	return p, nil
}

// Events calls yield with each event that matches q, oldest first, until it returns false. About 10,000 are kept per queue. Resuming with After
// set to the last ID neither skips nor repeats events. Deleting a queue emits an event and deletes the queue's earlier events.
func (es *Events) Events(ctx context.Context, q broker.EventQuery, yield func(broker.Event) bool) error {
	var after place
	if q.After != "" {
		var err error
		if after, err = parsePlace(q.After); err != nil {
			return err
		}
	}
	if err := es.dir.Load(ctx); err != nil {
		return err
	}
	first, last, err := es.settledTime(ctx)
	if err != nil {
		return err
	}
	if q.Within > 0 {
		after = after.orBehind(before(uint64(max(1, int64(first)-q.Within.Milliseconds()))))
	}
	if !q.Since.IsZero() {
		after = after.orBehind(before(uint64(max(1, q.Since.UnixMilli()))))
	}
	for _, name := range q.Queues {
		if name == "" {
			continue
		}
		if _, err := es.dir.QueueEntry(ctx, name); err != nil && !es.wasDeleted(ctx, name) {
			return err
		}
	}
	if q.Follow {
		return es.follow(ctx, q, after, yield)
	}
	_, err = es.keptEvents(ctx, &q, after, max(first, last+1), yield)
	return err
}

// EventCursor returns an ID that precedes the events from now on and follows those of earlier milliseconds.
func (es *Events) EventCursor(ctx context.Context) (string, error) {
	now, _, err := es.settledTime(ctx)
	return place{ms: now - 1, n: math.MaxUint64}.String(), err
}

// wasDeleted reports whether the namespace's stream has an event for a queue that no longer exists.
func (es *Events) wasDeleted(ctx context.Context, queue string) bool {
	x, err := es.conn.Redis().XRange(ctx, es.conn.Keys().Key("events"), "-", "+").Result()
	return err == nil && slices.ContainsFunc(x, func(m redis.XMessage) bool { return m.Values["queue"] == record.Escape(queue) })
}

// keptEvents calls yield with the stored events that match q, from the position after up to the time till. more is false if yield
// stopped it.
func (es *Events) keptEvents(ctx context.Context, q *broker.EventQuery, after place, till uint64, yield func(broker.Event) bool) (more bool, err error) {
	m := merge{events: es, after: after, till: till, newest: q.Last > 0}
	if err := m.open(ctx, es.eventStreams(q)); err != nil {
		return false, err
	}
	var last []broker.Event
	for {
		e, ok, err := m.next(ctx)
		switch {
		case err != nil:
			return false, err
		case !ok || q.Last > 0 && len(last) == q.Last:
			for _, e := range slices.Backward(last) {
				if !yield(e) {
					return false, nil
				}
			}
			return true, nil
		case !wanted(q, &e):
		case q.Last > 0:
			last = append(last, e)
		case !yield(e):
			return false, nil
		}
	}
}

// eventStreams names the queues whose streams q needs, and "" for that of the namespace.
func (es *Events) eventStreams(q *broker.EventQuery) []string {
	if len(q.Queues) > 0 {
		return slices.Compact(slices.Sorted(slices.Values(append([]string{""}, q.Queues...))))
	}
	return append([]string{""}, es.dir.Now().QueueNames()...)
}

func wanted(q *broker.EventQuery, e *broker.Event) bool {
	return (len(q.Queues) == 0 || slices.Contains(q.Queues, e.Queue)) && (len(q.Types) == 0 || slices.Contains(q.Types, e.Type))
}

// eventOf decodes an entry of an event stream.
func eventOf(at place, values map[string]any) broker.Event {
	e := broker.Event{ID: at.String(), Fields: map[string]any{}}
	for k, x := range values {
		s, _ := x.(string)
		switch {
		case k == "type":
			e.Type = s
		case k == "queue":
			e.Queue = record.Unescape(s)
		case k == "time":
			e.Time = record.Time(s)
		case s == "":
		case k == "group": // the value is a lock name
			if session, group := record.SplitGroup(s); session != "" {
				e.Fields["session_id"] = session
			} else {
				e.Fields["conversation_group_id"] = group
			}
		case k == "properties":
			var m broker.Message
			if record.DecodeProperties(&m, s); len(m.Properties) > 0 { // the header may have had only the uid
				e.Fields[k] = m.Properties
			}
		default:
			e.Fields[k] = eventValue(k, s)
		}
	}
	return e
}

// eventNumbers are the fields of events that are numbers, whatever the type of the event.
var eventNumbers = []string{
	"attempts", "bytes", "confirmed", "from", "max_size", "message_sequence_number", "messages", "ready", "rollbacks", "runs", "sequence_number", "steps", "to", "uncertain", "up_to", "wanted",
}

// eventValue converts an event field to its proper type.
func eventValue(name, s string) any {
	switch {
	case slices.Contains(eventNumbers, name):
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			return n
		}
	case name == "sequence_numbers":
		var list []int64
		for n := range strings.SplitSeq(s, ",") {
			list = append(list, record.Int(n))
		}
		return list
	}
	return record.Unescape(s)
}
