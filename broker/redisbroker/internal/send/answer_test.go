package send

import (
	"fmt"
	"testing"

	"parley/internal/model"
)

// However a call's messages are divided among those who sent them, each learns of its own.
func TestAnswersAreCut(t *testing.T) {
	for _, s := range []string{"7", "7,0", "7,1,2", "7,0,4", "7,0,1,2,3,4", "7,u0", "7,u1,2,u4"} {
		whole, err := parseAnswer(s)
		if err != nil {
			t.Fatal(err)
		}
		for n := range 6 {
			a, b := whole.cut(n)
			for i := range 5 {
				var want, got model.Receipt
				whole.write(i, &want)
				if i < n {
					a.write(i, &got)
				} else {
					b.write(i-n, &got)
				}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("%s, cut behind %d messages: the receipt of message %d is %+v, want %+v", s, n, i, got, want)
				}
			}
		}
	}
	for _, s := range []string{"", "x", "7,", "7,x", "7,u"} {
		if a, err := parseAnswer(s); err == nil {
			t.Errorf("%q is taken for %+v", s, a)
		}
	}
}
