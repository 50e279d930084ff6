package abi

import "encoding/binary"

// A value list carries the parameters and results of SQL statements. Each value is its length (4 bytes, little-endian, signed) and its bytes.
const (
	nullLength    = 0xffffffff // -1: NULL, with no bytes
	bytesMarker   = 0xfffffffe // -2: the value that follows is bytes and not text
	variantMarker = 0xfffffffd // -3: a type's OID and a value follow, which replaces the parameter before if that has the type
	waitMarker    = 0xfffffffc // -4: only at the start of parameters; milliseconds follow
)

// AppendWait begins the parameters of a sql_run that returns ErrNoAnswer if its statement is still running after ms. With 0 it cancels the statement.
func AppendWait(list []byte, ms uint32) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(list, waitMarker), ms)
}

// CutWait splits what AppendWait has written from the parameters. ms is -1 if there is no such prefix.
func CutWait(list []byte) (ms int64, params []byte) {
	if len(list) < 8 || binary.LittleEndian.Uint32(list) != waitMarker {
		return -1, list
	}
	return int64(binary.LittleEndian.Uint32(list[4:])), list[8:]
}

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

// AppendVariant appends the text that the last parameter has if PostgreSQL infers the type with that OID for it.
func AppendVariant(list []byte, oid uint32, text []byte) []byte {
	return AppendValue(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(list, variantMarker), oid), append([]byte{}, text...))
}

// ParseValues calls add for each value of list, and reports whether list is well-formed. value is nil for NULL, and otherwise lies inside list.
func ParseValues(list []byte, add func(value []byte, isBytes bool)) bool {
	return ParseParams(list, add, nil)
}

// ParseParams is ParseValues for a list that may have variants. It calls addVariant for each, after add for its parameter.
func ParseParams(list []byte, add func(value []byte, isBytes bool), addVariant func(oid uint32, text []byte)) bool {
	isBytes, first := false, true
	for len(list) >= 4 {
		switch length := binary.LittleEndian.Uint32(list); {
		case length == bytesMarker && !isBytes:
			list, isBytes = list[4:], true
			continue
		case length == variantMarker && addVariant != nil && !isBytes && !first && len(list) >= 8:
			text, rest, ok := cutSized(list[8:])
			if !ok {
				return false
			}
			addVariant(binary.LittleEndian.Uint32(list[4:]), text[:len(text):len(text)])
			list = rest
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
		isBytes, first = false, false
	}
	return len(list) == 0 && !isBytes
}
