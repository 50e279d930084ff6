//go:build !parley_otel_too_old

package otel

import (
	"fmt"
	"strconv"

	"go.opentelemetry.io/otel/attribute"

	"parley/sdk/abi"
)

// encode returns a value as the ABI has it.
func encode(v attribute.Value) (typ uint32, text string) {
	switch v.Type() {
	case attribute.STRING:
		return abi.PropertyText, v.AsString()
	case attribute.INT64:
		return abi.PropertyInteger, formatInteger(v.AsInt64())
	case attribute.FLOAT64:
		return abi.PropertyFloat, formatFloat(v.AsFloat64())
	case attribute.BOOL:
		return abi.PropertyBoolean, strconv.FormatBool(v.AsBool())
	case attribute.STRINGSLICE:
		return encodeArray(abi.PropertyText, v.AsStringSlice(), func(item string) string { return item })
	case attribute.INT64SLICE:
		return encodeArray(abi.PropertyInteger, v.AsInt64Slice(), formatInteger)
	case attribute.FLOAT64SLICE:
		return encodeArray(abi.PropertyFloat, v.AsFloat64Slice(), formatFloat)
	case attribute.BOOLSLICE:
		return encodeArray(abi.PropertyBoolean, v.AsBoolSlice(), strconv.FormatBool)
	}
	return abi.PropertyText, fmt.Sprint(v) // the versions of the API that have more types have a String method
}

func formatInteger(n int64) string { return strconv.FormatInt(n, 10) }
func formatFloat(n float64) string { return strconv.FormatFloat(n, 'g', -1, 64) }

func encodeArray[T any](itemType uint32, items []T, format func(T) string) (typ uint32, text string) {
	var list []byte
	for _, item := range items {
		list = abi.AppendValue(list, append([]byte{}, format(item)...))
	}
	return abi.AttributeArray + itemType, string(list)
}

func attributeList(all []attribute.KeyValue) (list []byte) {
	for _, a := range all {
		typ, text := encode(a.Value)
		list = abi.AppendAttribute(list, string(a.Key), typ, text)
	}
	return list
}
