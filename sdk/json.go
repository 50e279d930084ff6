//go:build !parley_without_json

package sdk

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"parley/sdk/abi"
)

// JSON decodes the body into what v points to. It does what json.Unmarshal(m.Body(), v) does, with the same errors; only the Offset of an
// UnmarshalTypeError may differ. Like DecodeJSON, it skips a byte order mark and rejects text that is not UTF-8.
//
// The host checks the body and passes only the members that the type of v can hold, so the others cost the handler almost nothing. That
// pays off when little of a large body is needed. When all of it is needed, as for a map or an any, it is as fast as json.Unmarshal. It
// is fastest for a struct that holds only strings, numbers, booleans and such structs.
func (m Message) JSON(v any) error {
	if plan := jsonPlanFor(v); plan.spec != everything {
		doc, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageJSON(m.index, plan.spec, buf) })
		if n >= 0 {
			if utf8.Valid(doc) && plan.scalars.decode(doc, v) {
				return nil
			}
			return DecodeJSON(doc, v)
		}
	}
	// If the host rejects the body, decode it here, so that the error is that of encoding/json.
	body, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageBody(m.index, buf) })
	if n == int32(abi.ErrNoUnit) {
		return ErrUnitDone
	}
	return DecodeJSON(body, v)
}

// DecodeJSON is json.Unmarshal for a body that another program has written. It skips a byte order mark. Where json.Unmarshal would put
// U+FFFD in the place of bytes that are not UTF-8, it returns an error.
func DecodeJSON(data []byte, v any) error {
	err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), v)
	if err != nil || utf8.Valid(data) {
		return err
	}
	// A json.RawMessage keeps the bytes, and a struct may lack the field that has them.
	if again, _ := json.Marshal(v); bytes.ContainsRune(bytes.ToValidUTF8(again, nil), utf8.RuneError) {
		return errors.New("it is JSON, but not in UTF-8; have its sender encode it as UTF-8")
	}
	return nil
}
