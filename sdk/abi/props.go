package abi

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
)

// A property list encodes a map of properties between host and guest: for each property the length of its name (4 bytes,
// little-endian), the name, the length of its value (4 bytes, little-endian) and the value, without separators. The host
// writes them sorted by name.

// PriorityProperty gives a job a priority from 1 to 10, in the property list of the send that starts it.
const PriorityProperty = "parley.priority"

// SystemProperty reports whether properties of that name belong to the system. message_properties leaves them out, and no handler may
// send them.
func SystemProperty(name string) bool {
	return strings.HasPrefix(name, "parley.") || strings.HasPrefix(name, "$")
}

// SendableProperty reports whether a handler may send a property of that name.
func SendableProperty(name string) bool {
	return name != "" && utf8.ValidString(name) && !SystemProperty(name)
}

// AppendProperty appends one property to a property list.
func AppendProperty(list []byte, name, value string) []byte {
	list = binary.LittleEndian.AppendUint32(list, uint32(len(name)))
	list = append(list, name...)
	list = binary.LittleEndian.AppendUint32(list, uint32(len(value)))
	return append(list, value...)
}

// ParseProperties calls add for each property of list. It reports false if list is malformed; add may then have been
// called for its first properties. name and value point into list.
func ParseProperties(list []byte, add func(name, value []byte)) bool {
	for len(list) > 0 {
		name, rest, ok := cutSized(list)
		if !ok {
			return false
		}
		value, rest, ok := cutSized(rest)
		if !ok {
			return false
		}
		add(name, value)
		list = rest
	}
	return true
}

func cutSized(b []byte) (item, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n := binary.LittleEndian.Uint32(b)
	b = b[4:]
	if uint64(n) > uint64(len(b)) {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}
