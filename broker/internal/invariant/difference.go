package invariant

import (
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Difference is one breach of a rule.
type Difference struct {
	broker.Difference // as audit reports it
	Broken            Rule
	About             About
}

// About is what a difference is about; only what its rule names is filled.
type About struct {
	Name    string      // for display: a message's id, number and place, or a counter's name
	Ref     string      // where the message is stored
	Place   model.Place // where it was found
	Group   string      // lock name
	Reader  string
	Lane    string
	Counter string
	Number  int64
	Other   string // what the rule compares it with
}

// Fill replaces placeholders in text, such as {group}, with the difference's fields.
func (d Difference) Fill(text string) string {
	a := d.About
	return strings.NewReplacer(
		"{name}", a.Name, "{ref}", a.Ref, "{group}", a.Group, "{reader}", a.Reader, "{lane}", a.Lane, "{counter}", a.Counter,
		"{number}", strconv.FormatInt(a.Number, 10), "{other}", a.Other, "{want}", d.Want, "{got}", d.Got,
	).Replace(text)
}

// String describes the difference for a test failure.
func (d Difference) String() string {
	if d.Broken.Fault == "" {
		return fmt.Sprintf("%s: want %s, got %s", d.Rule, d.Want, d.Got)
	}
	return d.Fill(d.Broken.Fault)
}

// RowName returns a display name for a row.
func RowName(m *model.StoredMessage) string {
	id := m.MessageID
	if m.Kind != broker.KindApp {
		id = fmt.Sprintf("%c of %s", m.Kind, m.Conversation)
	}
	return fmt.Sprintf("%s (#%d %s)", id, m.SequenceNumber, m.Place)
}

// AboutRow is a difference about one row.
func AboutRow(m *model.StoredMessage) About {
	return About{Name: RowName(m), Ref: m.Ref, Place: m.Place, Group: m.LockName, Reader: m.Holder}
}
