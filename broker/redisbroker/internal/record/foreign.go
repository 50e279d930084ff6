package record

import (
	"strconv"
	"strings"
)

// Tops identifies lane entries that other programs wrote: those whose sequence numbers Parley never assigned to that
// lane. scripts/lazy/foreign.lua states the same rule.
type Tops struct {
	seq  int64            // the last sequence number assigned
	top  map[string]int64 // lane → the last number assigned in it, if that is not seq
	gaps map[string][][2]int64
}

// ParseTops reads the fields seq and tops of a queue's meta.
func ParseTops(seq, text string) Tops {
	t := Tops{seq: Int(seq)}
	for part := range strings.SplitSeq(text, ",") {
		if lane, n, ok := strings.Cut(part, ":"); ok {
			if t.top == nil {
				t.top = map[string]int64{}
			}
			t.top[lane] = Int(n)
		} else if lane, span, ok := strings.Cut(part, "!"); ok {
			if t.gaps == nil {
				t.gaps = map[string][][2]int64{}
			}
			from, to, _ := strings.Cut(span, "-")
			t.gaps[lane] = append(t.gaps[lane], [2]int64{Int(from), Int(to)})
		}
	}
	return t
}

// Foreign reports whether another program wrote the entry id of a lane. In the system and back lanes, whose own entries are
// read as they arrive, exactly the unread entries are foreign.
func (t *Tops) Foreign(lane, id string, unread bool) bool {
	if lane == SystemLane || lane == BackLane {
		return unread
	}
	digits, rest, _ := strings.Cut(id, "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	top, ok := t.top[lane]
	if !ok {
		top = t.seq
	}
	if err != nil || rest != "0" || n > top {
		return true
	}
	for _, g := range t.gaps[lane] {
		if n >= g[0] && n <= g[1] {
			return true
		}
	}
	return false
}
