//go:build !parley_without_json

package sdk

import (
	"encoding/json"

	"parley/sdk/abi"
)

// JSON decodes the body into what v points to. It does what json.Unmarshal(m.Body(), v) does, with the same errors; only the Offset of an
// UnmarshalTypeError may differ.
//
// The host checks the body and passes only the members that the type of v can hold, so the others cost the handler almost nothing. That
// pays off when little of a large body is needed. When all of it is needed, as for a map or an any, it is as fast as json.Unmarshal. It
// is fastest for a struct that holds only strings, numbers, booleans and such structs.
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
	// If the host rejects the body, decode it here, so that the error is that of encoding/json.
	body, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageBody(m.index, buf) })
	if n == int32(abi.ErrNoUnit) {
		return ErrUnitDone
	}
	return json.Unmarshal(body, v)
}
