package abi

import "encoding/binary"

// A value list carries the parameters and results of SQL statements. Each value is its length (4 bytes, little-endian, signed) and its bytes.
const (
	nullLength  = 0xffffffff // -1: NULL, with no bytes
	bytesMarker = 0xfffffffe // -2: the value that follows is bytes and not text
)

// AppendValue appends a value to a value list. A nil value is NULL.
func AppendValue(list, value []byte) []byte {
	if value == nil {
		return binary.LittleEndian.AppendUint32(list, nullLength)
	}
	return append(binary.LittleEndian.AppendUint32(list, uint32(len(value))), value...)
}

// AppendBytes appends a parameter that a bytea column gets byte for byte. A nil value is NULL.
func AppendBytes(list, value []byte) []byte {
	return AppendValue(binary.LittleEndian.AppendUint32(list, bytesMarker), value)
}

// ParseValues calls add for each value of list, and reports whether list is well-formed. value is nil for NULL, and otherwise lies inside list.
func ParseValues(list []byte, add func(value []byte, isBytes bool)) bool {
	isBytes := false
	for len(list) >= 4 {
		switch length := binary.LittleEndian.Uint32(list); {
		case length == bytesMarker && !isBytes:
			list, isBytes = list[4:], true
			continue
		case length == nullLength:
			add(nil, isBytes)
			list = list[4:]
		default:
			value, rest, ok := cutSized(list)
			if !ok {
				return false
			}
			add(value[:len(value):len(value)], isBytes)
			list = rest
		}
		isBytes = false
	}
	return len(list) == 0 && !isBytes
}
