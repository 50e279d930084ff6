package timeseries

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// counters are the cumulative counters at one sample. Zero counters are omitted.
//
// Each sample has a hash of its own, which takes several calls to write and to read. The key counters then names it, with its
// number of fields, so a hash that is incomplete or already deleted is never taken for a whole one.
type counters struct {
	At     int64               // Unix milliseconds
	Queues map[string][2]int64 // by queue number: enqueued, dead-lettered
	Hosts  map[string]hostCounters
	Tokens map[string][2]int64 // by queue number: committed and failed under lock tokens; empty from an earlier release
}

type hostCounters struct {
	Seen   int64               // Unix milliseconds
	Queues map[string][2]int64 // by queue name: committed, failed
}

func newCounters(at int64) counters {
	return counters{At: at, Queues: map[string][2]int64{}, Hosts: map[string]hostCounters{}, Tokens: map[string][2]int64{}}
}

func (h *History) countersKey(at int64) string { return h.key("counters:" + strconv.FormatInt(at, 10)) }

// pairs returns the fields and values of the hash: q|number, t|number, h|host and h|host|queue.
func (c *counters) pairs() (pairs []any) {
	both := func(n [2]int64) string { return fmt.Sprintf("%d,%d", n[0], n[1]) }
	for number, n := range c.Queues {
		pairs = append(pairs, "q|"+number, both(n))
	}
	for number, n := range c.Tokens {
		pairs = append(pairs, "t|"+number, both(n))
	}
	for name, host := range c.Hosts {
		field := "h|" + record.Escape(name)
		pairs = append(pairs, field, host.Seen)
		for queue, n := range host.Queues {
			pairs = append(pairs, field+"|"+queue, both(n))
		}
	}
	return pairs
}

// set parses one field and value of the hash.
func (c *counters) set(field, value string) {
	first, second, _ := strings.Cut(value, ",")
	n := [2]int64{record.Int(first), record.Int(second)}
	kind, name, _ := strings.Cut(field, "|")
	switch kind {
	case "t":
		c.Tokens[name] = n
		return
	case "q":
		c.Queues[name] = n
		return
	}
	name, queue, ofQueue := strings.Cut(name, "|")
	host := c.Hosts[record.Unescape(name)]
	if host.Queues == nil {
		host.Queues = map[string][2]int64{}
	}
	if ofQueue {
		host.Queues[queue] = n
	} else {
		host.Seen = n[0]
	}
	c.Hosts[record.Unescape(name)] = host
}

// previous returns the counters of the last sample. Missing or incomplete ones are zero, which makes this sample the first.
func (h *History) previous(ctx context.Context) (counters, error) {
	latest, err := h.conn.Redis().Get(ctx, h.key("counters")).Result()
	if err != nil && !server.IsNil(err) {
		return counters{}, h.conn.Fault("read the traffic history", err)
	}
	at, size, _ := strings.Cut(latest, ",")
	c := newCounters(record.Int(at))
	fields, err := h.conn.ScanHash(ctx, h.countersKey(c.At), "", fieldsPerCall)
	if err != nil || int64(len(fields)) != record.Int(size) {
		return counters{}, h.conn.Fault("read the traffic history", err)
	}
	for field, value := range fields {
		c.set(field, value)
	}
	return c, nil
}

// replaceCounters makes c the last sample, in place of the one taken at previous.
func (h *History) replaceCounters(ctx context.Context, previous int64, c *counters) error {
	pairs := c.pairs()
	if err := h.setFields(ctx, h.countersKey(c.At), pairs, hostMemory); err != nil {
		return err
	}
	if err := h.conn.Redis().Set(ctx, h.key("counters"), fmt.Sprintf("%d,%d", c.At, len(pairs)/2), hostMemory).Err(); err != nil {
		return err
	}
	return h.conn.Redis().Unlink(ctx, h.countersKey(previous)).Err()
}
