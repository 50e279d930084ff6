package record

import (
	"fmt"
	"time"
)

// Range is the stream entries after one id and up to another, which a reader got in one call. The zero Range is empty.
type Range struct {
	After, Last string
	Since       time.Time
}

func (r Range) has(id string) bool { return r.Last != "" && Later(id, r.After) && !Later(id, r.Last) }

// AppendEarlier adds the line of an earlier range to a reader's record.
func AppendEarlier(line []byte, r Range) []byte {
	return fmt.Appendf(line, "=%s %s %d\n", r.After, r.Last, r.Since.UnixMilli())
}

func parseRange(text string) Range {
	after, last, since, _ := SplitUnit(text)
	return Range{after, last, Time(since)}
}

// Unlisted tells which reader holds a plain message that is not in the pending list, as scripts/lazy/unlisted.lua does. The zero value has no
// holders.
type Unlisted struct {
	Windows map[string]Window // by reader
	byRef   map[string]string
}

// ParseUnlisted reads the records, by reader, of a queue.
func ParseUnlisted(records map[string]string) Unlisted {
	u := Unlisted{map[string]Window{}, map[string]string{}}
	for reader, text := range records {
		if IsToken(reader) {
			continue
		}
		u.Windows[reader] = ParseWindow(text)
		for _, unit := range u.Windows[reader].Units {
			if unit.Group == "" {
				u.byRef[unit.Refs[0]] = reader
			}
		}
	}
	return u
}

// Holder returns the reader of an entry of the default lane, or "", and since when it holds the entry, if its record says so.
func (u Unlisted) Holder(id string) (reader string, since time.Time) {
	if reader, ok := u.byRef[id]; ok {
		for _, r := range u.Windows[reader].Earlier {
			if r.has(id) {
				since = r.Since
			}
		}
		return reader, since
	}
	for reader, w := range u.Windows {
		if w.Range.has(id) {
			return reader, w.Range.Since
		}
	}
	return "", since
}
