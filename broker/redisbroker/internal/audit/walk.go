package audit

import (
	"context"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
)

// Limits on what one audit command reads, so that audit never blocks the server, whatever a queue holds.
const (
	lookFields  = 1000    // of a hash, a list or a sorted set
	lookEntries = 1000    // of a stream
	lookBytes   = 1 << 20 // bodies that one script call scans; it may scan up to about twice this
)

// lookedAt is one stream entry as the chunk script reports it.
type lookedAt struct {
	id     string
	head   string // the name of its first field
	size   int    // bytes of that field's value
	from   string // of a transmission entry: the conversation it leaves
	kind   string // of a transmission entry: kind and number in the conversation
	rest   string // of a transmission entry: the rest of the header
	holder string // the consumer name it is pending for, or ""
	unread bool   // the consumer group has not delivered it
}

// lookStream calls f with every entry of a stream in order, and gone with each pending entry that no longer exists. It
// passes the change counter to moved at each step, and stops when f or moved asks it to.
func (st *Store) lookStream(ctx context.Context, prefix, name string, moved func(chg string) bool, f func(*lookedAt), gone func(id, holder string)) error {
	for start := "-"; start != ""; {
		a, err := st.conn.RepeatStrings(ctx, "chunk", prefix+"meta", name, start, lookEntries, lookBytes)
		if err != nil {
			return err
		}
		if len(a) < 4 || moved(a[0]) {
			return nil
		}
		start = a[1]
		n, _ := strconv.Atoi(a[3])
		pending := a[4+7*n:]
		for i := range n {
			e := lookedEntry(a[4+7*i:])
			for len(pending) > 1 && record.Later(e.id, pending[0]) {
				gone(pending[0], pending[1])
				pending = pending[2:]
			}
			if len(pending) > 1 && pending[0] == e.id {
				e.holder, pending = pending[1], pending[2:]
			}
			e.unread = e.holder == "" && record.Later(e.id, a[2])
			f(&e)
		}
		for ; len(pending) > 1; pending = pending[2:] {
			gone(pending[0], pending[1])
		}
	}
	return nil
}

func lookedEntry(a []string) lookedAt {
	return lookedAt{id: a[0], head: a[2], size: int(record.Int(a[3])), from: a[4], kind: a[5], rest: a[6]}
}

// hashOf reads a hash, some fields at a time.
func (st *Store) hashOf(ctx context.Context, key string) (map[string]string, error) {
	fields, err := st.conn.ScanHash(ctx, key, "", lookFields)
	return fields, st.conn.Fault("read "+key, err)
}

// rangeReply is the reply to LRANGE or ZRANGE.
type rangeReply[T any] interface{ Result() ([]T, error) }

// readAll reads a list or a sorted set, some elements at a time.
func (st *Store) readAll[T any, Reply rangeReply[T]](ctx context.Context, read func(context.Context, string, int64, int64) Reply, key string) ([]T, error) {
	var out []T
	for {
		page, err := read(ctx, key, int64(len(out)), int64(len(out)+lookFields-1)).Result()
		if err != nil {
			return nil, st.conn.Fault("read "+key, err)
		}
		out = append(out, page...)
		if len(page) < lookFields {
			return out, nil
		}
	}
}

// lookUp is conn.Client.PipeEach for some items at a time. After an error it returns the replies of the earlier round trips.
func (st *Store) lookUp[Item, Reply any](ctx context.Context, op string, items []Item, add func(redis.Pipeliner, Item) Reply) (all []Reply, _ error) {
	for some := range slices.Chunk(items, lookFields) {
		replies, err := st.conn.PipeEach(ctx, some, add)
		if err != nil {
			return all, st.conn.Fault(op, err)
		}
		all = append(all, replies...)
	}
	return all, nil
}
