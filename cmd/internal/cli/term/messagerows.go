package term

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// messagePrinter prints messages, dead or alive.
type messagePrinter struct {
	*Printer
	dead  bool // with the columns of dead letters
	lock  bool // they stay locked: with what settles them
	brief bool // without a status: they are settled next
	whole bool // they are consumed next, so a line of a table would lose most of them
}

// MessageRows makes a printer of messages. Dead letters have columns of their own.
func (c *Console) MessageRows(cmd *cobra.Command, dead bool) *messagePrinter {
	if dead {
		return &messagePrinter{Printer: c.Rows(cmd, "SEQ", "REASON", "DESCRIPTION", "SOURCE", "DELIVERIES", "DEAD SINCE", "LAST ERROR", "BODY"), dead: true}
	}
	return &messagePrinter{Printer: c.Rows(cmd, "SEQ", "STATUS", "TYPE", "GROUP", "DELIVERIES", "ENQUEUED", "WAITS FOR", "BODY")}
}

// Settling chooses the columns for received messages that are settled with action next, or stay locked if it is empty.
func (p *messagePrinter) Settling(action api.Action) {
	p.whole, p.lock = action == api.ActionComplete, action == ""
	switch {
	case p.lock:
		p.head = append(p.head, "LOCKED UNTIL", "LOCK TOKEN")
	case !p.dead:
		p.brief = true
		p.head = slices.Delete(p.head, 1, 2)
	}
}

// Message prints one message.
func (p *messagePrinter) Message(j api.Message) {
	m := j.Stored
	if !p.lock {
		j.Lock = nil
	}
	if p.whole && !p.JSON {
		p.block(m)
		return
	}
	group := cmp.Or(m.SessionID, m.Conversation)
	cells := []any{m.SequenceNumber, string(m.Status), ShortType(m.Type), group, j.DeliveryCount, m.EnqueuedAt, WaitsFor(m), ByValidation(m)}
	if p.dead {
		dead := cmp.Or(m.Dead, &broker.DeadLetter{})
		cells = []any{m.SequenceNumber, dead.Reason, Preview([]byte(dead.Description)), dead.Source, j.DeliveryCount, dead.At, Preview([]byte(firstLine(dead.LastError))), m.Body}
	}
	if p.brief {
		cells = slices.Delete(cells, 1, 2)
	}
	if p.lock {
		cells = append(cells, j.LockedUntil.Time(), j.LockToken)
	}
	p.Row(j, cells...)
}

// Yield prints m, and reports whether printing can go on.
func (p *messagePrinter) Yield(m api.Message) bool {
	p.Message(m)
	return p.Err == nil
}

// block prints all of m on lines of its own, behind an empty one when it is not
// the first.
func (p *messagePrinter) block(m *broker.Message) {
	if p.Err == nil && p.rows > 0 {
		p.Err = Printf(p.w, "\n")
	}
	p.rows++
	if p.Err == nil {
		p.Err = writeMessage(p.w, m, !p.whole)
	}
}

// WholeMessage prints all of one message that was looked at.
func (c *Console) WholeMessage(cmd *cobra.Command, m api.Message) error {
	if c.Settings.JSON() {
		return WriteJSON(cmd.OutOrStdout(), m)
	}
	if err := writeMessage(cmd.OutOrStdout(), m.Stored, true); err != nil {
		return err
	}
	return WriteLastOutput(cmd.OutOrStdout(), m.Failures)
}

// writeMessage prints all of one message for people; nothing of it is lost.
func writeMessage(w io.Writer, m *broker.Message, status bool) error {
	if err := writePairs(w, messageDetail(m, status)); err != nil || m.Dead != nil && m.Dead.Raw != nil {
		return err
	}
	return writeBody(w, m.Body)
}

// ShortType leaves the namespace of the three system types out, which would
// fill the line.
func ShortType(name string) string {
	switch name {
	case broker.TypeError:
		return "Error"
	case broker.TypeEndDialog:
		return "EndDialog"
	case broker.TypeDialogTimer:
		return "DialogTimer"
	}
	return name
}

// messageDetail is all of one message but its body, for people: with its status of one that was looked at, else of one that was received.
func messageDetail(m *broker.Message, status bool) []any {
	pairs := []any{"sequence number", m.SequenceNumber}
	if status {
		pairs = append(pairs, "status", string(m.Status), "waits for", WaitsFor(m), "last error", m.LastError)
	}
	pairs = append(pairs,
		"message id", m.MessageID, "type", m.Type,
		"session", m.SessionID, "conversation", m.Conversation, "group", m.Group, "service", m.Service, "contract", m.Contract,
		"enqueued", m.EnqueuedAt,
	)
	if status {
		pairs = append(pairs, "failed deliveries", m.DeliveryCount)
	} else {
		pairs = append(pairs, "delivery", m.Delivery())
	}
	if d := m.Dead; d != nil {
		pairs = append(pairs, "dead since", d.At, "reason", d.Reason, "description", d.Description, "source", d.Source, "target", d.Target, "last error", d.LastError)
		pairs = append(pairs, "parks", When(d.Parks, "its conversation or session is blocked until it is resubmitted or purged"))
	}
	pairs = append(pairs, historyRows(m)...)
	pairs = append(pairs, propertyPairs(m)...)
	if m.Dead == nil {
		return pairs
	}
	for i, f := range m.Dead.Raw {
		what := "raw field %d"
		if i%2 == 1 {
			what = "raw value %d"
		}
		pairs = append(pairs, fmt.Sprintf(what, i/2+1), QuoteIfHidden(string(f)))
	}
	return pairs
}

// ShownDigest is how much of a plugin's SHA-256 people get to see; JSON has all of it.
const ShownDigest = 12

// historyRows are the attempts at a message that are kept, a row each. An error that is the last one, which has a row of its own, is not told again.
func historyRows(m *broker.Message) []any {
	all, last := m.Attempts, m.LastError
	if m.Dead != nil {
		all, last = m.Dead.Attempts, m.Dead.LastError
	}
	var pairs []any
	for _, a := range all {
		text := Cell(a.At)
		for _, part := range [][2]string{{" on ", a.Host}, {", plugin ", a.Digest[:min(len(a.Digest), ShownDigest)]}, {", trace ", a.TraceID}} {
			if part[1] != "" {
				text += part[0] + part[1]
			}
		}
		why := a.Outcome
		if a.Text != "" {
			why += ": " + a.Text
		}
		if !strings.HasPrefix(last, why) {
			text += ": " + Preview([]byte(why))
		}
		pairs = append(pairs, "attempt", text)
	}
	return pairs
}

// firstLine is what a table has of an error: the stack of a guest that panicked
// is for deadletter show.
func firstLine(text string) string {
	first, _, more := strings.Cut(text, "\n")
	if more {
		first += " …"
	}
	return first
}
