package journal

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// Bounds of one call.
const (
	appendBytes = 128 << 10 // of costs, which also bounds the entries and keys
	readEntries = 100
)

// What Redis needs besides the bytes of an entry.
const (
	entryOverhead = 128
	keyOverhead   = 192
)

// Journals are those of one namespace.
type Journals struct{ conn *conn.Client }

// New returns the journals of the namespace of conn.
func New(conn *conn.Client) *Journals { return &Journals{conn} }

// escape keeps one journal's name from ending like another's index.
func escape(name string) string { return strings.ReplaceAll(record.Escape(name), ":", "%3A") }

func (j *Journals) key(name string) string { return j.conn.Keys().Key("journal:" + escape(name)) }

// Now returns the broker's time.
func (j *Journals) Now(ctx context.Context) (time.Time, error) {
	return j.conn.TimeWithin(ctx, j.key(""), time.Minute)
}

// cost is at least the memory that Redis uses for e. Its allocator rounds up by as much as a quarter.
func cost(e *broker.JournalEntry) int {
	return len(e.Data)*5/4 + entryOverhead + len(e.Keys)*keyOverhead
}

// Append adds entries to a journal and evicts the oldest beyond capBytes. It returns how many are known to be stored. It never retries, so
// none is stored twice.
func (j *Journals) Append(ctx context.Context, name string, capBytes int64, entries []broker.JournalEntry) (stored int, err error) {
	for stored < len(entries) {
		args := []any{"", escape(name), capBytes, broker.JournalRetention.Milliseconds()}
		next := stored
		for bytes := 0; next < len(entries) && bytes < appendBytes; next++ {
			e := &entries[next]
			bytes += cost(e)
			args = append(args, cost(e), strings.Join(e.Keys, " "), e.Data)
		}
		if _, err := j.conn.Run(ctx, "journal", j.conn.Keys().Key("version"), args...); err != nil {
			return stored, j.conn.Fault("append to the journal "+name, err)
		}
		stored = next
	}
	return stored, nil
}

// oldestID is the first id within the retention. Older entries stay until they are evicted or the key expires.
func (j *Journals) oldestID(ctx context.Context) (int64, error) {
	now, err := j.Now(ctx)
	return max(now.Add(-broker.JournalRetention).UnixMilli(), 0), err
}

// Scan calls yield with the entries after the one with that id, oldest first, until it returns false. With after "" it goes through all entries,
// newest first.
func (j *Journals) Scan(ctx context.Context, name, after string, yield func(broker.JournalEntry) bool) error {
	oldest, err := j.oldestID(ctx)
	if err != nil {
		return err
	}
	read, from, to := j.conn.Redis().XRangeN, "("+after, "+"
	if after == "" {
		read, from, to = j.conn.Redis().XRevRangeN, "+", strconv.FormatInt(oldest, 10)
	} else if millisecondsOf(after) < oldest {
		from = strconv.FormatInt(oldest, 10)
	}
	for {
		page, err := read(ctx, j.key(name), from, to, readEntries).Result()
		if err != nil {
			return j.conn.Fault("read the journal "+name, err)
		}
		for _, m := range page {
			if !yield(entryOf(m)) {
				return nil
			}
		}
		if len(page) < readEntries {
			return nil
		}
		from = "(" + page[len(page)-1].ID
	}
}

// Find returns the last ten entries with a key, oldest first.
func (j *Journals) Find(ctx context.Context, name, key string) ([]broker.JournalEntry, error) {
	indexed, err := j.conn.Redis().HMGet(ctx, j.key(name)+":index", key).Result()
	if err != nil || indexed[0] == nil {
		return nil, j.conn.Fault("search the journal "+name, err)
	}
	oldest, err := j.oldestID(ctx)
	if err != nil {
		return nil, err
	}
	replies, err := j.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, id := range strings.Fields(conn.ToStrings(indexed)[0]) {
			if millisecondsOf(id) >= oldest {
				pipe.XRange(ctx, j.key(name), id, id)
			}
		}
		return nil
	})
	var found []broker.JournalEntry
	for _, reply := range replies {
		for _, m := range reply.(*redis.XMessageSliceCmd).Val() {
			found = append(found, entryOf(m))
		}
	}
	return found, j.conn.Fault("search the journal "+name, err)
}

func millisecondsOf(id string) int64 {
	ms, _, _ := strings.Cut(id, "-")
	return record.Int(ms)
}

func entryOf(m redis.XMessage) broker.JournalEntry {
	data, _ := m.Values["data"].(string)
	return broker.JournalEntry{ID: m.ID, Data: []byte(data)}
}
