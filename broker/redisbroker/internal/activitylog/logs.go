package activitylog

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Bounds of one call.
const (
	appendBytes = 128 << 10 // total cost per call, which also bounds the entries and keys
	readEntries = 100
)

// Redis's memory overhead beyond the bytes of an entry.
const (
	entryOverhead = 128
	keyOverhead   = 192
)

// Store has the activity logs of one namespace.
type Store struct{ conn *conn.Client }

// New returns the activity logs of the namespace of conn.
func New(conn *conn.Client) *Store { return &Store{conn} }

// escape keeps one activity log's name from ending like another's index.
func escape(name string) string { return strings.ReplaceAll(record.Escape(name), ":", "%3A") }

func (s *Store) key(name string) string { return s.conn.Keys().Key("activity:" + escape(name)) }

// Now returns the broker's time.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	return s.conn.TimeWithin(ctx, s.key(""), time.Minute)
}

// cost is at least the memory that Redis uses for e. Its allocator rounds up by as much as a quarter.
func cost(e *model.ActivityEntry) int {
	return len(e.Data)*5/4 + entryOverhead + len(e.Keys)*keyOverhead
}

// Append adds entries to an activity log and evicts the oldest beyond capBytes. It returns how many are known to be stored. It never retries, so
// none is stored twice.
func (s *Store) Append(ctx context.Context, name string, capBytes int64, entries []model.ActivityEntry) (stored int, err error) {
	for stored < len(entries) {
		args := []any{"", escape(name), capBytes, model.ActivityRetention.Milliseconds()}
		next := stored
		for bytes := 0; next < len(entries) && bytes < appendBytes; next++ {
			e := &entries[next]
			bytes += cost(e)
			args = append(args, cost(e), strings.Join(e.Keys, " "), e.Data)
		}
		if _, err := s.conn.Run(ctx, "activity", s.conn.Keys().Key("version"), args...); err != nil {
			return stored, s.conn.Fault("append to the activity log "+name, err)
		}
		stored = next
	}
	return stored, nil
}

// Sizes returns the bytes that each of the named activity logs costs.
func (s *Store) Sizes(ctx context.Context, names []string) (map[string]int64, error) {
	replies, err := s.conn.PipeEach(ctx, names, func(pipe redis.Pipeliner, name string) *redis.SliceCmd {
		return pipe.HMGet(ctx, s.key(name)+":index", "")
	})
	if err != nil {
		return nil, s.conn.Fault("read the sizes of the activity logs", err)
	}
	sizes := make(map[string]int64, len(names))
	for i, reply := range replies {
		sizes[names[i]] = record.Int(conn.ToStrings(reply.Val())[0])
	}
	return sizes, nil
}

// oldestID is the first id within the retention. Older entries stay until they are evicted or the key expires.
func (s *Store) oldestID(ctx context.Context) (int64, error) {
	now, err := s.Now(ctx)
	return max(now.Add(-model.ActivityRetention).UnixMilli(), 0), err
}

// Scan calls yield with the entries after the one with that id, oldest first, until it returns false. With after "" it goes through all entries,
// newest first.
func (s *Store) Scan(ctx context.Context, name, after string, yield func(model.ActivityEntry) bool) error {
	oldest, err := s.oldestID(ctx)
	if err != nil {
		return err
	}
	read, from, to := s.conn.Redis().XRangeN, "("+after, "+"
	if after == "" {
		read, from, to = s.conn.Redis().XRevRangeN, "+", strconv.FormatInt(oldest, 10)
	} else if millisecondsOf(after) < oldest {
		from = strconv.FormatInt(oldest, 10)
	}
	for {
		page, err := read(ctx, s.key(name), from, to, readEntries).Result()
		if err != nil {
			return s.conn.Fault("read the activity log "+name, err)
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
func (s *Store) Find(ctx context.Context, name, key string) ([]model.ActivityEntry, error) {
	indexed, err := s.conn.Redis().HMGet(ctx, s.key(name)+":index", key).Result()
	if err != nil || indexed[0] == nil {
		return nil, s.conn.Fault("search the activity log "+name, err)
	}
	oldest, err := s.oldestID(ctx)
	if err != nil {
		return nil, err
	}

	ids := slices.DeleteFunc(strings.Fields(conn.ToStrings(indexed)[0]), func(id string) bool { return millisecondsOf(id) < oldest })
	replies, err := s.conn.PipeEach(ctx, ids, func(pipe redis.Pipeliner, id string) *redis.XMessageSliceCmd {
		return pipe.XRange(ctx, s.key(name), id, id)
	})
	var found []model.ActivityEntry
	for _, reply := range replies {
		for _, m := range reply.Val() {
			found = append(found, entryOf(m))
		}
	}
	return found, s.conn.Fault("search the activity log "+name, err)
}

func millisecondsOf(id string) int64 {
	ms, _, _ := strings.Cut(id, "-")
	return record.Int(ms)
}

func entryOf(m redis.XMessage) model.ActivityEntry {
	data, _ := m.Values["data"].(string)
	return model.ActivityEntry{ID: m.ID, Data: []byte(data)}
}
