package dialog

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/server"
)

// scanCount is how many handles one step of a scan asks for. A queue with no more than that is listed in the order of its handles.
const scanCount = 500

var errCursor = broker.ErrInvalid.With("the cursor is not a next_cursor of this list")

// position is the cursor of an endpoint listing. Queues come in the order of their numbers, with which their handles start.
//
// In a queue that is listed in order, its text is the last handle. In a larger one it is NUMBER:SCAN:HANDLES: the cursor of HSCAN, and the
// few handles that the last step returned beyond the page.
type position struct {
	queue    string // its number
	after    string
	scanning bool
	scan     uint64 // 0 while scanning: the scan is complete
	pending  []string
}

func parsePosition(text string) (p position, err error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 {
		p.queue, _, _ = strings.Cut(text, "-")
		p.after = text
		return p, nil
	}
	p.queue, p.scanning, p.pending = parts[0], true, strings.Fields(parts[2])
	if p.scan, err = strconv.ParseUint(parts[1], 10, 64); err != nil {
		return p, errCursor
	}
	return p, nil
}

func (p *position) String() string {
	if !p.scanning {
		return cmp.Or(p.after, p.queue)
	}
	return p.queue + ":" + strconv.FormatUint(p.scan, 10) + ":" + strings.Join(p.pending, " ")
}

// page collects endpoints.
type page struct {
	state     string
	limit     int
	endpoints []broker.Endpoint
}

func (pg *page) room() int { return pg.limit - len(pg.endpoints) }

// EndpointPage returns up to limit endpoints of the queues that wanted accepts, and the cursor of the next page, or "" after the last. Unless
// state filters them, it reads in proportion to limit. An endpoint that exists throughout is on some page.
func (ds *Dialogs) EndpointPage(ctx context.Context, wanted func(queue string) bool, state, cursor string, limit int) ([]broker.Endpoint, string, error) {
	at, err := parsePosition(cursor)
	if err != nil {
		return nil, "", err
	}
	names, err := ds.dir.QueueNames(ctx)
	if err != nil {
		return nil, "", err
	}
	known := ds.dir.Now()
	queues := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return known.NumberOf(name) < at.queue || !wanted(name) })
	slices.SortFunc(queues, func(a, b string) int { return strings.Compare(known.NumberOf(a), known.NumberOf(b)) })
	pg := &page{state: state, limit: limit}
	for _, queue := range queues {
		if number := known.NumberOf(queue); number != at.queue {
			at = position{queue: number}
		}
		more, err := ds.fillPage(ctx, pg, queue, &at)
		if err != nil {
			return nil, "", ds.conn.Fault("list conversations", err)
		}
		if more {
			return pg.endpoints, at.String(), nil
		}
	}
	return pg.endpoints, "", nil
}

// fillPage adds the endpoints of one queue and advances at. It reports whether the page is full and the queue has more.
func (ds *Dialogs) fillPage(ctx context.Context, pg *page, queue string, at *position) (more bool, err error) {
	if at.scanning {
		return ds.fillByScan(ctx, pg, queue, at, at.scan != 0)
	}
	size, err := ds.conn.Redis().HLen(ctx, ds.conn.Keys().Prefix(queue)+"ep").Result()
	switch {
	case err != nil || size == 0:
		return false, err
	case pg.room() == 0:
		return true, nil
	case size > scanCount && len(at.after) <= len(at.queue): // nothing of this queue has been listed yet
		at.scanning = true
		return ds.fillByScan(ctx, pg, queue, at, true)
	}
	var all []broker.Endpoint
	if _, err := ds.eachEndpoint(ctx, queue, pg.state, func(e broker.Endpoint) bool {
		if e.Handle > at.after {
			all = append(all, e)
		}
		return true
	}); err != nil {
		return false, err
	}
	slices.SortFunc(all, func(a, b broker.Endpoint) int { return strings.Compare(a.Handle, b.Handle) })
	taken := all[:min(len(all), pg.room())]
	if pg.endpoints = append(pg.endpoints, taken...); len(taken) > 0 {
		at.after = taken[len(taken)-1].Handle
	}
	return len(taken) < len(all), nil
}

func (ds *Dialogs) fillByScan(ctx context.Context, pg *page, queue string, at *position, unscanned bool) (more bool, err error) {
	for pg.room() > 0 && (unscanned || len(at.pending) > 0) {
		if len(at.pending) == 0 {
			if at.pending, at.scan, err = ds.scanHandles(ctx, queue, "", at.scan, min(pg.room(), scanCount)); err != nil {
				return false, err
			}
			unscanned = at.scan != 0
		}
		n := min(len(at.pending), pg.room())
		found, err := ds.lookupMany(ctx, queue, at.pending[:n])
		if err != nil {
			return false, err
		}
		at.pending = at.pending[n:]
		pg.endpoints = append(pg.endpoints, slices.DeleteFunc(found, func(e broker.Endpoint) bool { return pg.state != "" && string(e.State) != pg.state })...)
	}
	return unscanned || len(at.pending) > 0, nil
}

// scanHandles is one step of HSCAN over the endpoints of a queue that may be in a state. Most endpoints of a busy service have ended.
func (ds *Dialogs) scanHandles(ctx context.Context, queue, state string, cursor uint64, count int) (handles []string, next uint64, err error) {
	key := ds.conn.Keys().Prefix(queue) + "ep"
	if state == string(broker.StateConversing) {
		key = ds.conn.Keys().Prefix(queue) + "cv"
	}
	handles, next, err = ds.conn.Redis().HScanNoValues(ctx, key, cursor, "", int64(count)).Result()
	if server.HasCode(err, "ERR") { // servers before 7.4 have no NOVALUES
		handles, next, err = ds.conn.Redis().HScan(ctx, key, cursor, "", int64(count)).Result()
		handles = everySecond(handles)
	}
	return handles, next, err
}
