package term

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rivo/uniseg"
)

// How columns give way when a terminal is too narrow for a table. All of it is
// optional: a column that is not named here goes before those on its left, and
// the first never does.
var (
	// optional are columns that go first, in this order.
	optional = []string{
		"SCHEDULED", "DEFERRED", "TRANSMISSION", "IN TRANSMISSION", "RETRYING", "LAST EMPTY", "LAST ACTIVATED", "STARTED", "LIMITED", "MAX",
		"COMMITTED", "ROLLED BACK", "RUNNING", "LOCKED", "TOTAL", "READY AT", "SOURCE", "GROUP", "DELIVERIES", "LOCKED UNTIL", "TYPE", "ENQUEUED",
	}
	// unbroken are columns that are worth nothing in part: what is copied into
	// the next command, and what says what to do.
	unbroken = []string{"HANDLE", "LOCK TOKEN", "MESSAGE ID", "JOB ID"}
	// lines is how many lines a text may take in its column; 0 is all that it needs.
	lines = map[string]int{"BODY": 1, "ADVICE": 0, "DETAIL": 0, "ERROR": 0, "VALUE": 0}
)

// What text is left at least: of the first column, which names what the line is
// about, and of others.
const (
	leastName  = 36
	LeastText  = 14
	mostLines  = 3
	columnGap  = 2
	ellipsis   = "…"
	colorHead  = "\x1b[1m"
	ColorBad   = "\x1b[31m"
	colorWarn  = "\x1b[33m"
	ColorReset = "\x1b[0m"
)

// colors are those of cells that somebody should see.
var colors = map[string]string{
	"off": ColorBad, "disabled": ColorBad, "error": ColorBad, "wrong": ColorBad, "ER": ColorBad, "warning": colorWarn,
	"send_disabled": colorWarn, "receive_disabled": colorWarn,
}

// tableCell is a cell that is fit to be printed.
type tableCell struct {
	text string
	firm bool // a number or an instant, which is never cut
}

// cell is v as it stands in the table: on a terminal instants are told to the second.
func (t *table) cell(v any) tableCell {
	switch v := v.(type) {
	case nil, string, []byte:
		return tableCell{strings.TrimRight(Visible(Cell(v)), " "), false}
	case time.Time:
		if t.screen.width > 0 && !v.IsZero() {
			return tableCell{v.Local().Format(secondForm), true}
		}
	}
	return tableCell{Visible(Cell(v)), true}
}

// column is what is known of a column from the rows so far.
type column struct {
	natural int  // width of its widest cell, or of its head
	firm    int  // width of the widest cell that is firm
	blank   bool // no cell says anything
	width   int  // as it is printed
}

// table lays rows out. Between two calls of write it remembers how wide columns were.
type table struct {
	screen screen
	head   []string
	rows   [][]tableCell
	cols   []column
	shown  []int // columns that are printed
}

// add takes a row; its cells belong to the heads in order.
func (t *table) add(row []tableCell) {
	for len(t.cols) < max(len(row), len(t.head)) {
		c := column{blank: true}
		if i := len(t.cols); i < len(t.head) {
			c.natural = uniseg.StringWidth(t.head[i])
		}
		t.cols = append(t.cols, c)
	}
	for i, cell := range row {
		c, w := &t.cols[i], uniseg.StringWidth(cell.text)
		c.natural = max(c.natural, w)
		c.blank = c.blank && cell.text == "-"
		if cell.firm || slices.Contains(unbroken, t.headOf(i)) {
			c.firm = max(c.firm, w)
		}
	}
	t.rows = append(t.rows, row)
}

// headOf is the head of column i, "" for a table without heads.
func (t *table) headOf(i int) string {
	if i < len(t.head) {
		return t.head[i]
	}
	return ""
}

// text lays out the rows since the last call, behind the heads when these are new.
func (t *table) text() string {
	if len(t.rows) == 0 {
		return ""
	}
	before := t.shown
	t.fit()
	var b strings.Builder
	if t.head != nil && !slices.Equal(before, t.shown) {
		head := make([]tableCell, len(t.cols))
		for i := range head {
			head[i].text = t.headOf(i)
		}
		t.line(&b, head, colorHead)
	}
	for _, row := range t.rows {
		t.line(&b, row, "")
	}
	t.rows = nil
	return b.String()
}

// hidden are the heads of the columns that had no room.
func (t *table) hidden() []string {
	var heads []string
	for i := range t.cols {
		if t.shown != nil && !slices.Contains(t.shown, i) {
			heads = append(heads, t.headOf(i))
		}
	}
	return heads
}

// fit chooses the columns and their widths.
func (t *table) fit() {
	t.shown = make([]int, len(t.cols))
	for i := range t.cols {
		t.shown[i], t.cols[i].width = i, t.cols[i].natural
	}
	if t.screen.width == 0 {
		return
	}
	var gone []int
	for len(t.shown) > 1 && t.sum(t.least) > t.screen.width {
		n := t.first()
		gone = append(gone, t.shown[n])
		t.shown = slices.Delete(t.shown, n, n+1)
	}
	for _, i := range slices.Backward(gone) { // a narrow one may have room where a wide one had none
		if t.sum(t.least)+columnGap+t.least(i) <= t.screen.width && !t.cols[i].blank {
			n, _ := slices.BinarySearch(t.shown, i)
			t.shown = slices.Insert(t.shown, n, i)
		}
	}
	for i := range t.cols {
		t.cols[i].width = min(t.cols[i].width, max(t.screen.width, t.least(i)))
	}
	for t.sum(t.widthOf) > t.screen.width {
		widest := -1
		for _, i := range t.shown {
			if w := t.cols[i].width; w > t.least(i) && (widest < 0 || w > t.cols[widest].width) {
				widest = i
			}
		}
		if widest < 0 {
			return // the first column alone is wider
		}
		t.cols[widest].width--
	}
}

// first is the place in shown of the column that goes first: one without
// values, one of the optional, the last that need not be unbroken.
func (t *table) first() int {
	place := func(goes func(i int) bool) int {
		for n := len(t.shown) - 1; n > 0; n-- {
			if goes(t.shown[n]) {
				return n
			}
		}
		return 0
	}
	if n := place(func(i int) bool { return t.cols[i].blank }); n > 0 {
		return n
	}
	for _, head := range optional {
		if n := place(func(i int) bool { return t.headOf(i) == head }); n > 0 {
			return n
		}
	}
	if n := place(func(i int) bool { return !slices.Contains(unbroken, t.headOf(i)) }); n > 0 {
		return n
	}
	return len(t.shown) - 1
}

// sum is the width of a line whose columns are so wide.
func (t *table) sum(width func(i int) int) int {
	n := columnGap * (len(t.shown) - 1)
	for _, i := range t.shown {
		n += width(i)
	}
	return n
}

// widthOf is the width that column i has now.
func (t *table) widthOf(i int) int { return t.cols[i].width }

// least is how narrow a column may become.
func (t *table) least(i int) int {
	text := LeastText
	if i == 0 {
		text = min(leastName, t.screen.width)
	}
	c := &t.cols[i]
	return max(c.firm, uniseg.StringWidth(t.headOf(i)), min(c.natural, text))
}

// line prints one row, over as many lines as its texts take.
func (t *table) line(b *strings.Builder, row []tableCell, color string) {
	folded, high := make([][]string, len(t.shown)), 1
	for n, i := range t.shown {
		if i < len(row) {
			most, ok := lines[t.headOf(i)]
			if !ok {
				most = mostLines
			}
			folded[n] = []string{row[i].text}
			if t.screen.width > 0 {
				folded[n] = wrapCell(row[i].text, t.cols[i].width, most)
			}
			high = max(high, len(folded[n]))
		}
	}
	for l := range high {
		blank := 0 // spaces that are due before the next text
		for n, i := range t.shown {
			text := ""
			if l < len(folded[n]) {
				text = folded[n][l]
			}
			if text != "" {
				b.WriteString(strings.Repeat(" ", blank) + t.paint(text, color))
				blank = 0
			}
			blank += max(0, t.cols[i].width-uniseg.StringWidth(text)) + columnGap
		}
		b.WriteByte('\n')
	}
}

// paint colours a head, or a cell that somebody should see.
func (t *table) paint(text, color string) string {
	color = cmp.Or(color, colors[text])
	if !t.screen.color || color == "" {
		return text
	}
	return color + text + ColorReset
}
