package term

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rivo/uniseg"
	"pgregory.net/rapid"
)

// widest is the width of the widest line of a text.
func widest(text string) (line string) {
	for l := range strings.Lines(text) {
		if l = strings.TrimSuffix(l, "\n"); uniseg.StringWidth(l) > uniseg.StringWidth(line) {
			line = l
		}
	}
	return line
}

// TestTablesFitAnyTerminal: whatever stands in a table, no line is wider than the terminal, the first column stays, and where it is no
// terminal each value is whole.
func TestTablesFitAnyTerminal(t *testing.T) {
	heads := append([]string{"NAME", "NOTE", "COUNT", "SINCE", "BODY", "ADVICE"}, optional...)
	texts := rapid.OneOf(rapid.StringMatching(`[a-zäå値段👍/. -]{0,90}`), rapid.Just("-"), rapid.Just("💥"))
	rapid.Check(t, func(t *rapid.T) {
		width := rapid.IntRange(40, 200).Draw(t, "width")
		head := rapid.SliceOfNDistinct(rapid.SampledFrom(heads), 1, 15, rapid.ID[string]).Draw(t, "head")
		narrow, whole := table{head: head, screen: screen{width: width}}, table{head: head}
		var values []string
		firm := map[int]string{} // the last number or instant of a column
		for range rapid.IntRange(1, 5).Draw(t, "rows") {
			var row, all []tableCell
			for i := range head {
				v := any(texts.Draw(t, "text"))
				switch {
				case i > 0 && rapid.Bool().Draw(t, "number"):
					v = rapid.Int64().Draw(t, "n")
				case i > 0 && rapid.Bool().Draw(t, "instant"):
					v = time.Unix(rapid.Int64Range(0, 1<<32).Draw(t, "at"), 0)
				}
				row, all = append(row, narrow.cell(v)), append(all, whole.cell(v))
				values = append(values, all[i].text)
				if row[i].firm {
					firm[i] = row[i].text
				}
			}
			narrow.add(row)
			whole.add(all)
		}
		text := narrow.text()
		if line := widest(text); uniseg.StringWidth(line) > width {
			t.Fatalf("%d of %d columns: %s", uniseg.StringWidth(line), width, line)
		}
		for i, cell := range firm {
			if slices.Contains(narrow.shown, i) && !strings.Contains(text, cell) {
				t.Fatalf("%q is cut in %s", cell, text)
			}
		}
		if !strings.HasPrefix(text, head[0]) {
			t.Fatalf("the first column is gone: %s", text)
		}
		text = whole.text()
		for _, v := range values {
			if !strings.Contains(text, v) {
				t.Fatalf("%q is not whole in %s", v, text)
			}
		}
		if whole.hidden() != nil {
			t.Fatalf("hidden without a terminal: %v", whole.hidden())
		}
	})
}

// TestWhatGoesFirst: columns without values, then the optional, then the last; a text is cut where it says least.
func TestWhatGoesFirst(t *testing.T) {
	tab := table{head: []string{"QUEUE", "LOCKED", "NOTE", "EMPTY", "ADVICE", "BODY"}, screen: screen{width: 59}}
	tab.add([]tableCell{
		{"orders-eu-a", false},
		{"1", true},
		{"a note of some words that takes three lines and is cut then, as here", false},
		{"-", false},
		{"all of an advice is told", false},
		{`{"a":1,"b":"long enough"}`, false},
	})
	const want = `
QUEUE        NOTE            ADVICE          BODY
orders-eu-a  a note of some  all of an       {"a":1,"b":"l…
             words that      advice is told
             takes three l…
`
	if got := "\n" + tab.text(); got != want || strings.Join(tab.hidden(), " ") != "LOCKED EMPTY" {
		t.Errorf("got%s\nwant%s\nhidden %v", got, want, tab.hidden())
	}
	for text, want := range map[string]string{
		"orders-eu-north-a": "orde…th-a", "値段倉庫在庫": "値段…在庫", "short": "short",
	} {
		if got := strings.Join(wrapCell(text, 9, 3), "|"); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

// TestWideCharactersTakeTwoColumns: what follows them stands below its head.
func TestWideCharactersTakeTwoColumns(t *testing.T) {
	for _, width := range []int{0, 80} {
		tab := table{head: []string{"NAME", "READY"}, screen: screen{width: width}}
		for _, name := range []string{"値段倉庫在", "abcdefgh", "é"} {
			tab.add([]tableCell{{name, false}, {"1", true}})
		}
		if got, want := tab.text(), "NAME        READY\n値段倉庫在  1\nabcdefgh    1\né           1\n"; got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}

// TestALiveTableKeepsItsColumns: rows that come one at a time stand below each other, and the heads are said once.
func TestALiveTableKeepsItsColumns(t *testing.T) {
	tab := table{head: []string{"TYPE", "QUEUE"}}
	var text string
	for _, typ := range []string{"resubmitted", "off"} {
		tab.add([]tableCell{{typ, false}, {"q", false}})
		text += tab.text()
	}
	if want := "TYPE         QUEUE\nresubmitted  q\noff          q\n"; text != want {
		t.Errorf("got\n%swant\n%s", text, want)
	}
}
