package record

import (
	"strconv"
	"strings"

	"parley/internal/model"
)

// Window is a host reader's record in the hash win: the messages that it holds.
type Window struct {
	Call    string // number of its last call that settled or delivered anything; "" when there is none
	Units   []Unit
	Range   Range   // the ids of the messages of Plain
	Earlier []Range // earlier ranges that some of Units came from; only their times matter
	Plain   []int   // slots of the plain messages that it holds in the default lane, other than Units, oldest first
}

// Unit is a unit that a reader holds.
type Unit struct {
	Slot  int
	Refs  []string
	Group string // name of the lock; "" of a plain message
}

// BatchesLine is in the record of a reader that makes batches. Its slots then do not tell which first deliveries of plain messages have started.
const BatchesLine = "batches\n"

// AppendUnit adds the line of a unit to a reader's record: slot refs group.
//
// A batch gets a line for each message, because lazy/unlisted.lua finds a plain message only in a line of its own.
func AppendUnit(line []byte, u *model.Unit) []byte {
	if u.IsBatch() {
		for i := range u.Messages {
			line = AppendUnit(line, &model.Unit{Slot: u.Slot, Messages: u.Messages[i : i+1]})
		}
		return line
	}
	line = strconv.AppendInt(line, int64(u.Slot), 10)
	before := byte(' ')
	for i := range u.Messages {
		line = append(append(line, before), u.Messages[i].Ref...)
		before = ','
	}
	line = append(append(line, ' '), u.Group...)
	return append(line, '\n')
}

// SplitUnit splits the line of a unit, without its end. The refs stay joined by commas; ok is false when a part is missing.
func SplitUnit(line string) (slot, refs, group string, ok bool) {
	slot, line, _ = strings.Cut(line, " ")
	refs, group, ok = strings.Cut(line, " ")
	return slot, refs, group, ok
}

// ParseWindow parses a reader's record. For a lock token it returns the message as a unit.
func ParseWindow(v string) Window {
	var w Window
	for line := range strings.Lines(v) {
		line = strings.TrimSuffix(line, "\n")
		if call, ok := strings.CutPrefix(line, "#"); ok {
			w.Call = call
			continue
		}
		if bounds, ok := strings.CutPrefix(line, ">"); ok {
			w.Range = parseRange(bounds)
			continue
		}
		if bounds, ok := strings.CutPrefix(line, "="); ok {
			w.Earlier = append(w.Earlier, parseRange(bounds))
			continue
		}
		if slots, ok := strings.CutPrefix(line, "* "); ok {
			for _, s := range strings.Fields(slots) {
				n, _ := strconv.Atoi(s)
				w.Plain = append(w.Plain, n)
			}
			continue
		}
		if number, refs, group, ok := SplitUnit(line); ok {
			slot, _ := strconv.Atoi(number)
			w.Units = append(w.Units, Unit{slot, strings.Split(refs, ","), group})
		}
	}
	return w
}

// Token is the record of a lock token in win: the message that it holds.
type Token struct {
	Size   int // of the message
	Ref    string
	Group  string // name of the lock; "" of a plain message
	Client string // who received it
}

// ParseToken reads the record of a lock token: size ref group, and a line with an @ and the client.
func ParseToken(v string) Token {
	head, by, _ := strings.Cut(v, "\n@")
	f := append(strings.SplitN(head, " ", 3), "", "", "")
	client, _, _ := strings.Cut(by, "\n")
	return Token{int(Int(f[0])), f[1], f[2], Unescape(client)}
}
