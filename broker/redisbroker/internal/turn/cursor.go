package turn

import (
	"strconv"
	"strings"
	"unsafe"

	"parley/broker/redisbroker/internal/record"
)

// Cursor walks the reply of a turn.
type Cursor struct {
	S       string // lines about the call, then notes on the units
	record  string // of the reader
	entries []any  // header and body of each message
	Bad     bool
}

// NewCursor returns a Cursor at the start of a script's reply.
func NewCursor(list []any) Cursor {
	if len(list) < 3 {
		return Cursor{Bad: true}
	}
	call, _ := list[0].(string)
	held, _ := list[1].(string)
	notes, _ := list[2].(string)
	return Cursor{S: call + notes, record: held, entries: list[3:]}
}

// Line reads a line.
func (c *Cursor) Line() string {
	i := strings.IndexByte(c.S, '\n')
	if i < 0 {
		c.Bad = true
		return ""
	}
	l := c.S[:i]
	c.S = c.S[i+1:]
	return l
}

// Int reads a line that is a number.
func (c *Cursor) Int() int {
	l := c.Line()
	n, err := strconv.Atoi(l)
	if err != nil {
		c.Bad = true
	}
	return n
}

// count reads an item count. Each item takes at least one line, so a count above the remaining bytes means a broken reply.
func (c *Cursor) count() int {
	n := c.Int()
	if n < 0 || n > len(c.S) {
		c.Bad = true
		return 0
	}
	return n
}

// Take reads n bytes and the line end after them.
func (c *Cursor) Take(n int) string {
	if n < 0 || n >= len(c.S) || c.S[n] != '\n' {
		c.Bad = true
		return ""
	}
	b := c.S[:n]
	c.S = c.S[n+1:]
	return b
}

// Units reads the number of delivered units, and skips the units that the reader's record already had.
func (c *Cursor) Units() int {
	n := c.count()
	for range strings.Count(c.record, "\n") - n {
		_, c.record, _ = strings.Cut(c.record, "\n")
	}
	return n
}

// Unit reads the next unit. Its refs are joined by commas.
func (c *Cursor) Unit() (slot int, refs, group string) {
	line, rest, ended := strings.Cut(c.record, "\n")
	number, refs, group, whole := record.SplitUnit(line)
	slot, err := strconv.Atoi(number)
	c.record, c.Bad = rest, c.Bad || !ended || !whole || refs == "" || err != nil
	return slot, refs, group
}

// Message reads the next message of a unit: the state of its endpoint, its counts, and its entry.
func (c *Cursor) Message() (state, counts, head string, body []byte) {
	if len(c.entries) < 2 {
		c.Bad = true
		return "", "", "", nil
	}
	state, counts, _ = strings.Cut(c.Line(), " ")
	head, _ = c.entries[0].(string)
	text, _ := c.entries[1].(string)
	c.entries = c.entries[2:]
	return state, counts, head, bytesOf(text)
}

// bytesOf converts body to bytes without copying. Nothing else may refer to it.
func bytesOf(body string) []byte {
	if body == "" {
		return []byte{}
	}
	return unsafe.Slice(unsafe.StringData(body), len(body))
}

// state reads the state of a group.
func (c *Cursor) state() map[string][]byte {
	n := c.count()
	if n == 0 {
		return nil
	}
	st := make(map[string][]byte, n)
	for range n {
		k := record.Unescape(c.Line())
		st[k] = []byte(c.Take(c.Int()))
	}
	return st
}
