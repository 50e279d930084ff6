package view

import "testing"

func TestProgressIsABarOnlyWhenItIsAShare(t *testing.T) {
	t.Parallel()
	for report, want := range map[string]Progress{
		`0`:                         {true, 0, "0 %", ""},
		`99.99`:                     {true, 99.9, "99.9 %", ""},
		`42%`:                       {true, 42, "42 %", ""},
		`"42 %"`:                    {true, 42, "42 %", ""},
		`{"percent":5}`:             {true, 5, "5 %", ""},
		`{"done":500,"total":2000}`: {true, 25, "500 of 2,000", ""},
		`{"percent":5,"at":"a"}`:    {true, 5, "5 %", `{"percent":5,"at":"a"}`},
		`{"done":0,"total":0}`:      {Text: `{"done":0,"total":0}`},
		`{"done":9,"total":8}`:      {Text: `{"done":9,"total":8}`},
		`{}`:                        {Text: `{}`},
		`101`:                       {Text: `101`},
		`-1`:                        {Text: `-1`},
		`NaN%`:                      {Text: `NaN%`},
		`"resizing"`:                {Text: `resizing`},
		"\xff\x00\x01":              {Text: "3 bytes of binary data"},
	} {
		if got := NewProgress([]byte(report)); *got != want {
			t.Errorf("%q: got %+v, want %+v", report, *got, want)
		}
	}
	if got := NewProgress(nil); got != nil {
		t.Errorf("no report: got %+v", got)
	}
}
