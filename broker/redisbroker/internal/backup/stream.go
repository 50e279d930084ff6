package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

const (
	noID      = "0-0"
	highestID = "18446744073709551615-18446744073709551615"
)

func compareIDs(a, b string) int {
	aTime, aCount, _ := strings.Cut(a, "-")
	bTime, bCount, _ := strings.Cut(b, "-")
	return cmp.Or(len(aTime)-len(bTime), strings.Compare(aTime, bTime), len(aCount)-len(bCount), strings.Compare(aCount, bCount))
}

// idAfter stands in for an exclusive range, which the embedded server's XPENDING lacks.
func idAfter(id string) string {
	var time, count uint64
	_, _ = fmt.Sscanf(id, "%d-%d", &time, &count) // the server wrote it
	if count++; count == 0 {
		time++
	}
	return fmt.Sprintf("%d-%d", time, count)
}

// streamCursor pages through the entries of a stream, or the pending entries of a group.
type streamCursor struct {
	read func(start string) (page []item, more bool, err error)
	page []item
	next string // start of the next page; "" after the last
}

func idOf(it item) string {
	if it.kind == kindPending {
		return it.words[2]
	}
	return it.words[0]
}

func (c *streamCursor) fill() error {
	if len(c.page) > 0 || c.next == "" {
		return nil
	}
	page, more, err := c.read(c.next)
	c.page, c.next = page, ""
	if more && idOf(page[len(page)-1]) != highestID {
		c.next = idAfter(idOf(page[len(page)-1]))
	}
	return err
}

// takeLowest removes the items with the lowest id from the cursors.
func takeLowest(cursors []*streamCursor) (items []item, err error) {
	lowest := highestID
	for _, c := range cursors {
		if err := c.fill(); err != nil {
			return nil, err
		}
		if len(c.page) > 0 && compareIDs(idOf(c.page[0]), lowest) < 0 {
			lowest = idOf(c.page[0])
		}
	}
	for _, c := range cursors {
		if len(c.page) > 0 && idOf(c.page[0]) == lowest {
			items, c.page = append(items, c.page[0]), c.page[1:]
		}
	}
	return items, nil
}

// withPlaceholder adds and deletes an entry around items. XCLAIM needs one for a pending entry that was deleted. It also sets a stream's
// last id, without XSETID, which some services lack.
func withPlaceholder(id string, items ...item) []item {
	return slices.Concat([]item{newItem(kindEntry, id, "", "")}, items, []item{newItem(kindDeleted, id)})
}

// readStream emits the groups, and then the entries with their owners in the order of their ids.
func (s *scanner) readStream(ctx context.Context, key string) error {
	info, err := s.xinfo(ctx, "stream", key).Result()
	if err != nil {
		return s.fault(err)
	}
	lastID := fieldOf(info, "last-generated-id")
	groups, cursors, err := s.readGroups(ctx, key)
	if err != nil {
		return s.fault(err)
	}
	if len(groups) == 0 && lastID == noID {
		return s.emit(newItem(kindStream))
	}
	if err := s.emit(groups...); err != nil {
		return err
	}
	if fieldOf(info, "length") != "0" {
		most, err := s.mostEntries(ctx, key)
		if err != nil {
			return err
		}
		cursors = slices.Insert(cursors, 0, s.entries(ctx, key, most))
	}
	return s.merge(cursors, lastID)
}

func (s *scanner) merge(cursors []*streamCursor, lastID string) error {
	for id := noID; ; {
		items, err := takeLowest(cursors)
		switch {
		case err != nil:
			return s.fault(err)
		case len(items) == 0 && compareIDs(id, lastID) < 0:
			return s.emit(withPlaceholder(lastID)...)
		case len(items) == 0:
			return nil
		}
		if id = idOf(items[0]); items[0].kind != kindEntry {
			items = withPlaceholder(id, items...)
		}
		if err := s.emit(items...); err != nil {
			return err
		}
	}
}

// readGroups returns the groups with their consumers, and a cursor for each that has pending entries.
func (s *scanner) readGroups(ctx context.Context, key string) (items []item, pending []*streamCursor, err error) {
	groups, err := s.xinfo(ctx, "groups", key).Slice()
	for _, group := range groups {
		name := fieldOf(group, "name")
		items = append(items, newItem(kindGroup, name, fieldOf(group, "last-delivered-id")))
		if fieldOf(group, "consumers") == "0" {
			continue
		}
		consumers, err := s.xinfo(ctx, "consumers", key, name).Slice()
		if err != nil {
			return nil, nil, err
		}
		for _, consumer := range consumers {
			items = append(items, newItem(kindConsumer, name, fieldOf(consumer, "name")))
		}
		if fieldOf(group, "pending") != "0" {
			pending = append(pending, s.pending(ctx, key, name))
		}
	}
	return items, pending, err
}

// mostEntries is the largest page of a stream. A queue knows its largest message, so its lanes can have longer pages.
func (s *scanner) mostEntries(ctx context.Context, key string) (int, error) {
	prefix, rest := record.SplitKey(key)
	if !strings.HasPrefix(rest, "s:") {
		return largePage, nil
	}
	size, err := s.conn.EntrySize(ctx, prefix)
	const worstPageBytes = 8 * pageBytes
	return max(1, min(smallPage, worstPageBytes/max(size, 1))), s.fault(err)
}

func (s *scanner) entries(ctx context.Context, key string, most int) *streamCursor {
	count := min(firstBodies, most)
	return &streamCursor{next: "-", read: func(start string) (page []item, more bool, err error) {
		entries, err := s.conn.Redis().Do(ctx, "xrange", key, start, "+", "count", count).Slice() // XRange loses the order of fields
		bytes := 0
		for _, entry := range entries {
			parts, _ := entry.([]any)
			if len(parts) != 2 {
				return nil, false, fmt.Errorf("an entry of %q has %d parts", key, len(parts))
			}
			it := item{kindEntry, append(conn.ToStrings(parts[0]), conn.ToStrings(parts[1])...)}
			page, bytes = append(page, it), bytes+it.size()
		}
		more, count = len(page) == count, nextPage(count, bytes, most)
		return page, more, err
	}}
}

func (s *scanner) pending(ctx context.Context, key, group string) *streamCursor {
	return &streamCursor{next: "-", read: func(start string) (page []item, more bool, err error) {
		args := redis.XPendingExtArgs{Stream: key, Group: group, Start: start, End: "+", Count: smallPage}
		entries, err := s.conn.Redis().XPendingExt(ctx, &args).Result()
		for _, e := range entries {
			deliveries, idle := strconv.FormatInt(e.RetryCount, 10), strconv.FormatInt(e.Idle.Milliseconds(), 10)
			page = append(page, newItem(kindPending, group, e.Consumer, e.ID, deliveries, idle))
		}
		return page, len(page) == smallPage, err
	}}
}

// xinfo leaves the reply unparsed, because go-redis rejects fields that a newer server has added.
func (s *scanner) xinfo(ctx context.Context, args ...any) *redis.Cmd {
	cmd := redis.NewCmd(ctx, append([]any{"xinfo"}, args...)...)
	cmd.SetFirstKeyPos(2)
	_ = s.conn.Redis().Process(ctx, cmd) // cmd has the error
	return cmd
}

// fieldOf reads a map of RESP3, or the list of pairs that RESP2 has in its place.
func fieldOf(reply any, name string) string {
	if fields, ok := reply.(map[any]any); ok {
		return fmt.Sprint(fields[name])
	}
	return conn.ToMap(conn.ToStrings(reply))[name]
}
