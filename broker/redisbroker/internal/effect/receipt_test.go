package effect

import (
	"fmt"
	"testing"
	"time"

	"parley/internal/model"
)

// formatOne is a send and a change of state, as databases have them stored.
const formatOne = "\x01\x02" + "\x01q\x03out\x04m1||\x02hi" + "\x01P\x03s:a\x01k\x01v"

func TestStoredReceiptsStayReadable(t *testing.T) {
	var list List
	r := model.DatabaseReceipt{Source: "db", Number: 7, After: []int64{3, 5}, Group: "s:a", Deadline: time.UnixMilli(9), Effects: []byte(formatOne)}
	if err := list.AddReceipt(2, &r); err != nil {
		t.Fatal(err)
	}
	var got string
	for _, arg := range list.Effects {
		if text, ok := arg.([]byte); ok {
			arg = string(text)
		}
		got += fmt.Sprintf("%v;", arg)
	}
	if want := "2;A;db;7;9;3 5;s:a;2;q;out;m1||;hi;2;P;s:a;k;v;"; got != want || list.Neffects != 3 {
		t.Errorf("got %d effects: %s\nwant %s", list.Neffects, got, want)
	}
}

func FuzzDecodeEffects(f *testing.F) {
	for n := range len(formatOne) + 1 {
		f.Add([]byte(formatOne[:n]))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		effects, ok := decodeEffects(stored)
		if ok && len(stored) < len(formatOne) && formatOne[:len(stored)] == string(stored) {
			t.Errorf("a truncated receipt was accepted: %q", stored)
		}
		for _, args := range effects {
			if len(args) != 1+storedArity[string(args[0].([]byte))] {
				t.Errorf("%q has the wrong number of arguments", args)
			}
		}
	})
}
