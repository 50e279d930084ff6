package term

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rivo/uniseg"
	"github.com/spf13/cobra"

	"parley/api"
)

// Printer prints what a command found: JSON documents one a line, or a table
// for people. On a terminal the table fits its width (see optional and
// unbroken); elsewhere it has all columns and whole values. Its first error
// sticks and is what end returns.
type Printer struct {
	w    io.Writer
	JSON bool
	Live bool // every row is written at once: for output that never ends
	head []string
	tab  table
	rows int
	Err  error
}

// Rows makes a printer of a list with the given column heads.
func (c *Console) Rows(cmd *cobra.Command, head ...string) *Printer {
	w := cmd.OutOrStdout()
	return &Printer{w: w, JSON: c.Settings.JSON(), head: head, tab: table{screen: c.screen(w)}}
}

// Row prints one row: v as JSON, or the cells.
func (p *Printer) Row(v any, cells ...any) {
	if p.Err != nil {
		return
	}
	if p.JSON {
		p.Err = WriteJSON(p.w, v)
		return
	}
	p.rows++
	p.tab.head = p.head
	row := make([]tableCell, len(cells))
	for i, c := range cells {
		row[i] = p.tab.cell(c)
	}
	p.tab.add(row)
	if p.Live {
		_ = p.Flush()
	}
}

// Flush writes what is left of the rows so far.
func (p *Printer) Flush() error {
	if p.Err == nil && !p.JSON {
		p.Err = WriteText(p.w, p.tab.text())
	}
	return p.Err
}

// End writes what is left; empty is said instead of a table without rows.
func (p *Printer) End(empty string) error {
	if p.Flush() != nil || p.JSON {
		return p.Err
	}
	hidden := p.tab.hidden()
	switch {
	case p.rows == 0 && empty != "":
		p.Err = p.tab.screen.say(p.w, Visible(empty))
	case len(hidden) > 0:
		p.Err = p.tab.screen.say(p.w, "not shown: "+strings.Join(hidden, ", ")+" (--wide shows all)")
	}
	return p.Err
}

// Object prints one thing: v as JSON, or the pairs of label and value.
func (c *Console) Object(cmd *cobra.Command, v any, pairs ...any) error {
	if c.Settings.JSON() {
		return WriteJSON(cmd.OutOrStdout(), v)
	}
	return writePairs(cmd.OutOrStdout(), pairs)
}

// Result prints one thing: v as JSON, or the text of format.
func (c *Console) Result(cmd *cobra.Command, v any, format string, args ...any) error {
	if c.Settings.JSON() {
		return WriteJSON(cmd.OutOrStdout(), v)
	}
	return Printf(cmd.OutOrStdout(), format, args...)
}

// When returns a value for a pair that is left out unless isShown.
func When(isShown bool, value any) any {
	if !isShown {
		return nil
	}
	return value
}

// Lines returns a pair with the label for each of the values.
func Lines(label string, values []string) (pairs []any) {
	for _, value := range values {
		pairs = append(pairs, label, value)
	}
	return pairs
}

// writePairs prints pairs of label and value, one a line; on a terminal a
// longer value goes on below itself. A nil or empty value is left out.
func writePairs(w io.Writer, pairs []any) error {
	var lines [][2]string
	wide := 0
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] == nil || pairs[i+1] == "" {
			continue
		}
		line := [2]string{Visible(fmt.Sprint(pairs[i])), Visible(Cell(pairs[i+1]))}
		wide = max(wide, uniseg.StringWidth(line[0])+columnGap)
		lines = append(lines, line)
	}
	var b strings.Builder
	for _, line := range lines {
		writePair(&b, line[0], line[1], wide, WidthOf(w))
	}
	return WriteText(w, b.String())
}

// writePair puts a value at column indent, and has it go on there where the
// screen ends (0: nowhere). What does not fit there and has no space begins on
// a line of its own, so that it can be copied.
func writePair(b *strings.Builder, label, value string, indent, screen int) {
	values := []string{value}
	if screen > 0 {
		values = WrapWords(value, screen-indent)
		if slices.ContainsFunc(values, func(s string) bool { return uniseg.StringWidth(s) > screen-indent }) {
			b.WriteString(label + "\n")
			label, indent = "", columnGap
			values = WrapWords(value, screen-indent)
		}
	}
	for _, value := range values {
		b.WriteString(label + strings.Repeat(" ", indent-uniseg.StringWidth(label)) + value + "\n")
		label = ""
	}
}

// How people read an instant: in the zone of their machine, or in UTC with
// --utc, which it says.
const (
	instantForm = "2006-01-02 15:04:05.000 MST"
	secondForm  = "2006-01-02 15:04:05 MST"
	ClockForm   = "15:04:05 MST"
)

// Cell is one value as people read it.
func Cell(v any) string {
	switch v := v.(type) {
	case nil:
		return "-"
	case api.Time:
		return Cell(v.Time())
	case time.Time:
		if v.IsZero() {
			return "-"
		}
		return v.Local().Format(instantForm)
	case string:
		if v == "" {
			return "-"
		}
		return v
	case []byte:
		return Preview(v)
	}
	return fmt.Sprint(v)
}

// Preview is a body in a table, which cuts it where it must.
func Preview(body []byte) string {
	if len(body) == 0 {
		return "-"
	}
	if !utf8.Valid(body) {
		return fmt.Sprintf("(%d bytes, not text)", len(body))
	}
	return string(body)
}
