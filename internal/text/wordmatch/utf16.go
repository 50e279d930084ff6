package wordmatch

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
)

// DecodeUTF16 decodes a body that begins with a byte order mark, or with a Latin letter of two bytes, as SQL Server's nvarchar does.
func DecodeUTF16(body []byte) (text string, hasMark bool) {
	hasMark = bytes.HasPrefix(body, []byte{0xff, 0xfe}) || bytes.HasPrefix(body, []byte{0xfe, 0xff})
	if !hasMark && (len(body) < 2 || (body[0] == 0) == (body[1] == 0)) {
		return "", false
	}
	withoutMark := unicode.LittleEndian
	if body[0] == 0 {
		withoutMark = unicode.BigEndian
	}
	decoded, _ := unicode.UTF16(withoutMark, unicode.UseBOM).NewDecoder().Bytes(body[:len(body)&^1]) // it replaces what is invalid
	return string(decoded), hasMark
}
