package abi

import (
	"bytes"
	"testing"
)

// FuzzValues: whatever parses is written back byte for byte, so NULL, empty values and the marker stay apart.
func FuzzValues(f *testing.F) {
	f.Add(AppendBytes(AppendValue(AppendValue(AppendValue(nil, nil), []byte{}), []byte("7")), []byte{0, 255}))
	f.Add([]byte("\xfe\xff\xff\xff"))
	f.Add([]byte("\xfe\xff\xff\xff\xfe\xff\xff\xff\x00\x00\x00\x00"))
	f.Add([]byte("\x02\x00\x00\x00a"))
	f.Add(AppendVariant(AppendValue(nil, []byte("7")), 1186, []byte("7 s")))
	f.Add(AppendVariant(nil, 1186, nil))
	f.Fuzz(func(t *testing.T, list []byte) {
		var again []byte
		wellFormed := ParseParams(list, func(value []byte, isBytes bool) {
			if isBytes {
				again = AppendBytes(again, value)
			} else {
				again = AppendValue(again, value)
			}
		}, func(oid uint32, text []byte) { again = AppendVariant(again, oid, text) })
		if wellFormed != bytes.Equal(again, list) {
			t.Errorf("%q: well-formed is %v, and it is written back as %q", list, wellFormed, again)
		}
	})
}
