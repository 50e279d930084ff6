package backup

import (
	"context"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

const (
	pageBytes   = 2 << 20
	firstPage   = 32  // elements of a key whose sizes are not known yet
	firstBodies = 2   // like firstPage, if each element is a message
	largePage   = 64  // elements that may be message bodies, and keys that are read together
	smallPage   = 512 // elements that are known to be small
)

// nextPage returns how many elements to ask for after count of them had that many bytes.
func nextPage(count, bytes, most int) int {
	return max(1, min(2*count, most, count*pageBytes/max(bytes, 1)))
}

// seenSet drops the repeats that SCAN and HSCAN may return. Each set has its own seed, so the second pass reveals a collision.
type seenSet struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

func newSeenSet() seenSet { return seenSet{maphash.MakeSeed(), map[uint64]struct{}{}} }

func (s seenSet) repeats(name string) bool {
	before := len(s.hashes)
	s.hashes[maphash.String(s.seed, name)] = struct{}{}
	return len(s.hashes) == before
}

// keyPrefix is what a file leaves out of each key.
func keyPrefix(c *conn.Client) string { return "{" + c.Namespace() }

// eachKey calls visit with batches of the keys whose names are wanted.
func eachKey(ctx context.Context, c *conn.Client, wanted func(name string) bool, visit func(keys []string) error) error {
	var failed error // also stops the scans of a Cluster's other nodes
	prefix := keyPrefix(c)
	return c.EachKey(ctx, prefix, func(keys []string) error {
		keys = slices.DeleteFunc(keys, func(key string) bool { return !wanted(strings.TrimPrefix(key, prefix)) })
		if failed == nil && len(keys) > 0 {
			failed = visit(keys)
		}
		return failed
	})
}

// scanner reads a namespace as items.
type scanner struct {
	conn     *conn.Client
	tally    *tally
	file     *fileWriter // nil for a pass that only verifies
	together int         // number of keys whose first pages are read in one round trip
}

func scan(ctx context.Context, c *conn.Client, t *tally, file *fileWriter) error {
	s, seen := &scanner{conn: c, tally: t, file: file, together: 1}, newSeenSet()
	wanted := func(name string) bool { return isCopied(name) && !seen.repeats(name) }
	return eachKey(ctx, c, wanted, func(keys []string) error { return s.readKeys(ctx, keys) })
}

// compare reads the namespace again, and names what differs from the first pass.
func compare(ctx context.Context, c *conn.Client, first *tally) (differences string, err error) {
	second := newTally("verifying", first.progress)
	if err := scan(ctx, c, second, nil); err != nil {
		return "", err
	}
	return first.differences(second), nil
}

func (s *scanner) emit(items ...item) error {
	for _, it := range items {
		s.tally.add(it)
		if s.file == nil {
			continue
		}
		if err := s.file.write(it); err != nil {
			return err
		}
	}
	return nil
}

// fault ignores a key that has expired or was deleted since the scan found it. The second pass decides whether that matters.
func (s *scanner) fault(err error) error {
	if err == nil || server.IsNil(err) || server.HasCode(err, "NOGROUP") || strings.Contains(err.Error(), "no such key") {
		return nil
	}
	return s.conn.Fault("read the namespace", err)
}

// storedKey is a key and how far it has been read.
type storedKey struct {
	name, redisType, expiry string

	cursor uint64 // of HSCAN, or an index
	count  int    // of the next page
	fields seenSet
}

func (s *scanner) describe(ctx context.Context, names []string) ([]storedKey, error) {
	now, err := s.conn.Time(ctx, s.conn.Keys().Key(""))
	if err != nil {
		return nil, err
	}
	pipe := s.conn.Redis().Pipeline()
	types, lifetimes := make([]*redis.StatusCmd, len(names)), make([]*redis.DurationCmd, len(names))
	for i, name := range names {
		types[i], lifetimes[i] = pipe.Type(ctx, name), pipe.PTTL(ctx, name)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, s.conn.Fault("read the namespace", err)
	}
	const gone = -2 // PTTL's answer
	keys := make([]storedKey, 0, len(names))
	for i, name := range names {
		key, lifetime := storedKey{name: name, redisType: types[i].Val(), count: firstPage}, lifetimes[i].Val()
		if _, rest := record.SplitKey(name); rest == "schm" || rest == layout.KeyEarly {
			key.count = firstBodies
		}
		if lifetime >= 0 {
			key.expiry = strconv.FormatInt(now.Add(lifetime).UnixMilli(), 10)
		}
		if key.redisType != "none" && lifetime != gone {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func (s *scanner) readKeys(ctx context.Context, names []string) error {
	keys, err := s.describe(ctx, names)
	if err != nil {
		return err
	}
	for len(keys) > 0 {
		count, bytesBefore := min(s.together, len(keys)), s.tally.bytes
		pipe, pages := s.conn.Redis().Pipeline(), make([]redis.Cmder, count)
		for i := range pages {
			pages[i] = keys[i].requestPage(ctx, pipe)
		}
		if _, err := pipe.Exec(ctx); s.fault(err) != nil {
			return s.fault(err)
		}
		for i, page := range pages {
			if err := s.readKey(ctx, keys[i], page); err != nil {
				return err
			}
		}
		keys, s.together = keys[count:], nextPage(count, int(s.tally.bytes-bytesBefore), largePage)
	}
	return nil
}

func (s *scanner) readKey(ctx context.Context, key storedKey, page redis.Cmder) error {
	if err := s.emit(newItem(kindKey, strings.TrimPrefix(key.name, keyPrefix(s.conn)), key.expiry)); err != nil {
		return err
	}
	if key.redisType == "stream" {
		return s.readStream(ctx, key.name)
	}
	if page == nil {
		return broker.ErrCorrupt.With("Parley did not write the key %q, of type %s; move it out of the namespace", key.name, key.redisType)
	}
	most := largePage
	if key.redisType == "zset" {
		most = smallPage
	}
	for ; page.Err() == nil; page = key.requestPage(ctx, s.conn.Redis()) {
		bytesBefore := s.tally.bytes
		items, more := key.takePage(page)
		if err := s.emit(items...); err != nil || !more {
			return err
		}
		key.count = nextPage(key.count, int(s.tally.bytes-bytesBefore), most)
	}
	return s.fault(page.Err())
}

// requestPage returns nil for a stream, and for a type that Parley does not use.
func (k *storedKey) requestPage(ctx context.Context, rdb redis.Cmdable) redis.Cmder {
	first, last := int64(k.cursor), int64(k.cursor)+int64(k.count)-1
	switch k.redisType {
	case "string":
		return rdb.Get(ctx, k.name)
	case "hash":
		return rdb.HScan(ctx, k.name, k.cursor, "", int64(k.count))
	case "list":
		return rdb.LRange(ctx, k.name, first, last)
	case "zset":
		return rdb.ZRangeWithScores(ctx, k.name, first, last)
	case "set":
		return rdb.SMembers(ctx, k.name)
	}
	return nil
}

func (k *storedKey) takePage(page redis.Cmder) (items []item, more bool) {
	switch page := page.(type) {
	case *redis.StringCmd:
		return []item{newItem(kindString, page.Val())}, false
	case *redis.ScanCmd:
		return k.takeFields(page.Val())
	case *redis.ZSliceCmd:
		for _, z := range page.Val() {
			if z.Score == 0 {
				z.Score = 0 // only some encodings keep the sign of -0
			}
			items = append(items, newItem(kindScored, strconv.FormatFloat(z.Score, 'g', -1, 64), z.Member.(string)))
		}
	case *redis.StringSliceCmd:
		itemKind := kindElement
		if k.redisType == "set" {
			itemKind = kindMember
		}
		for _, value := range page.Val() {
			items = append(items, newItem(itemKind, value))
		}
	}
	k.cursor += uint64(len(items))
	return items, len(items) == k.count && k.redisType != "set"
}

func (k *storedKey) takeFields(pairs []string, cursor uint64) (items []item, more bool) {
	if k.cursor == 0 {
		k.fields = newSeenSet()
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !k.fields.repeats(pair[0]) {
			items = append(items, item{kindField, pair})
		}
	}
	k.cursor = cursor
	return items, cursor != 0
}
