package wordmatch

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// DecodeUTF16 decodes a body that begins with a byte order mark, or with a Latin letter of two bytes, as SQL Server's nvarchar does.
func DecodeUTF16(body []byte) (text string, hasMark bool) {
	var order binary.ByteOrder = binary.LittleEndian
	hasMark = bytes.HasPrefix(body, []byte{0xff, 0xfe}) || bytes.HasPrefix(body, []byte{0xfe, 0xff})
	switch {
	case !hasMark && (len(body) < 2 || (body[0] == 0) == (body[1] == 0)):
		return "", false
	case body[0] == 0 || hasMark && body[0] == 0xfe:
		order = binary.BigEndian
	}
	units := make([]uint16, len(body)/2)
	for i := range units {
		units[i] = order.Uint16(body[2*i:])
	}
	if hasMark {
		units = units[1:]
	}
	return string(utf16.Decode(units)), hasMark
}
