//go:build !parley_without_json

package sdk

import (
	"encoding/json"

	"parley/sdk/abi"
)

// JSON decodes the body into what v points to. It does what json.Unmarshal(m.Body(), v) does, with the same errors; only the Offset of an
// UnmarshalTypeError may be another.
//
// The host checks the body and hands over the members alone that the type of v has room for, so what the handler does not want costs it
// next to nothing. That pays for large bodies of which little is wanted. Where all of a body is wanted, as by a map or an any, it is as
// fast as json.Unmarshal. It is fastest for a struct that holds only strings, numbers, booleans and such structs.
func (m Message) JSON(v any) error {
	if plan := jsonPlanFor(v); plan.spec != everything {
		doc, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageJSON(m.index, plan.spec, buf) })
		if n >= 0 {
			if plan.scalars.decode(doc, v) {
				return nil
			}
			return json.Unmarshal(doc, v)
		}
	}
	// What the host refuses is judged here, so that the error is the one that encoding/json has for it.
	body, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageBody(m.index, buf) })
	if n == int32(abi.ErrNoUnit) {
		return ErrUnitDone
	}
	return json.Unmarshal(body, v)
}
