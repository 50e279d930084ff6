package catalog

import (
	"testing"

	"parley/broker"
)

// TestValidationLetters: the entry says what kind of message it is, the directory how its type is validated.
func TestValidationLetters(t *testing.T) {
	d := NewDirectory(nil, nil)
	d.content.Store(&Known{checks: map[string]checker{"//t/Order": {letter: "X"}}})
	const h = "00000001-aaaa-4aaa-8aaa-aaaaaaaaaaaa"
	for _, c := range []struct{ what, head, want string }{
		{"a type without validation", "|0|||1000|S|m||", "N"},
		{"a validated type", "|0|||1000|S|m|//t/Order|", "X"},
		{"a timer", h + "|0|||1000|T|||", "E"},
		{"an END", h + "|0|3||1000|D|||", "E"},
		{"an Error", h + "|0|||1000|E|||", "X"},
		{"no message of ours", "field", ""},
	} {
		if m, _ := d.Decode("1-0", c.head, nil); m.Validation != c.want {
			t.Errorf("%s: got %q, want %q", c.what, m.Validation, c.want)
		}
	}
	if m, _ := d.DecodeIn("sys", "7-0", h+"|0|||1000|T|||", nil); m.Ref != "7-0/t" || m.Kind != broker.KindDialogTimer {
		t.Errorf("got %+v", m)
	}
}
