package jsonlimit

import (
	"encoding/json"
	"testing"
)

func FuzzAgreesWithEncodingJSON(f *testing.F) {
	for _, seed := range []string{``, `1`, `[]`, `[1,[2,3],{"a":4}]`, `{"a":1,"a":2}`, `["\ud800"]`, `[1] 2`, `[1,`, `{"a":{}}}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		strict, n := Check(text) == nil, Entries(text)
		if strict && !json.Valid(text) {
			t.Errorf("Check accepts %q", text)
		}
		var list []json.RawMessage
		if json.Unmarshal(text, &list) == nil && n != len(list) {
			t.Errorf("%q has %d items, not %d", text, len(list), n)
		}
		var object map[string]json.RawMessage
		if strict && json.Unmarshal(text, &object) == nil && n != len(object) {
			t.Errorf("%q has %d members, not %d", text, len(object), n)
		}
	})
}
