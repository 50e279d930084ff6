package redisbroker

import (
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Only scripts write these values, and only scripts read a reference. The tests need both directions to compare the two sides.

func parseRef(s string) record.Ref {
	id, lane, named := strings.Cut(s, "/")
	switch {
	case !named:
		lane = record.UsualLane
	case lane == "t":
		return record.Ref{ID: id, Lane: record.SystemLane, Timer: true}
	case lane == "e":
		lane = record.SystemLane
	case lane == "b":
		lane = record.BackLane
	}
	return record.Ref{ID: id, Lane: lane}
}

func formatAttempts(a record.Attempts) string {
	f := []string{strconv.Itoa(a.Deliveries), strconv.Itoa(a.Rollbacks), a.Epoch, strconv.Itoa(a.Uncertain)}
	if a.Changes != "" {
		f = append(f, a.Changes)
	}
	return strings.Join(f, ",")
}

func formatConversation(c record.Conversation) string {
	f := []string{c.Lock, c.Lane, string(c.State)}
	for _, n := range []int64{c.NextSend, c.NextReceive, c.InTransmission, c.Unsequenced, c.Timers} {
		f = append(f, strconv.FormatInt(n, 10))
	}
	hasCounts := c.Handled != "" || c.Flush != ""
	hasRequest := c.UnansweredSince != "" || c.TraceID != "" || hasCounts
	if len(c.Lost) > 0 || hasRequest {
		lost := ""
		for _, g := range c.Lost {
			lost += fmt.Sprintf("%d-%d ", g.From, g.To)
		}
		f = append(f, lost)
	}
	if hasRequest {
		f = append(f, c.UnansweredSince, c.TraceID)
	}
	if c.UnansweredTypes != "" || hasCounts {
		f = append(f, c.UnansweredTypes)
	}
	if hasCounts {
		f = append(f, c.Handled, c.Flush)
	}
	return strings.Join(f, "|")
}

func formatEndpoint(e *record.Endpoint) string {
	f := []string{e.Role, record.Escape(e.Service), record.Escape(e.FarService), e.FarHandle, record.Escape(e.Contract), e.Created, e.Expires, e.Lane}
	if e.Skipped > 0 {
		f = append(f, strconv.FormatInt(e.Skipped, 10))
	}
	return strings.Join(f, "|")
}

func formatLock(l record.Lock) string {
	n := strconv.FormatInt(l.Waiting, 10)
	switch {
	case l.State != record.LockHeld:
		return string(rune(l.State)) + n
	case l.Waiting > 0:
		return l.Holder + "+" + n
	}
	return l.Holder
}

func formatParking(p record.Parking) string {
	return fmt.Sprintf("%d:%d:%s", p.Number, p.Place, p.Owner)
}

func formatToken(t record.Token) string {
	return fmt.Sprintf("%d %s %s\n@%s\n", t.Size, t.Ref, t.Group, record.Escape(t.Client))
}

func formatWindow(w record.Window) string {
	var line []byte
	if w.Call != "" {
		line = fmt.Appendf(line, "#%s\n", w.Call)
	}
	for _, u := range w.Units {
		unit := &model.Unit{Slot: u.Slot, Group: u.Group}
		for _, ref := range u.Refs {
			unit.Messages = append(unit.Messages, broker.Message{Ref: ref})
		}
		if unit.IsBatch() { // AppendUnit would give each message a line
			line = fmt.Appendf(line, "%d %s %s\n", u.Slot, strings.Join(u.Refs, ","), u.Group)
		} else {
			line = record.AppendUnit(line, unit)
		}
	}
	for _, r := range w.Earlier {
		line = record.AppendEarlier(line, r)
	}
	if r := w.Range; r.Last != "" {
		line = fmt.Appendf(line, ">%s %s %d\n", r.After, r.Last, r.Since.UnixMilli())
	}
	if len(w.Plain) > 0 {
		line = append(line, '*')
		for _, slot := range w.Plain {
			line = fmt.Appendf(line, " %d", slot)
		}
		line = append(line, '\n')
	}
	return string(line)
}
