package sql

import (
	"database/sql/driver"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/sdk"
)

// The OIDs of the types for which a value can have a variant, beside JSON.
const (
	oidText     = 25
	oidCIDR     = 650
	oidMACAddr  = 829
	oidInet     = 869
	oidChar     = 1042
	oidVarchar  = 1043
	oidInterval = 1186
)

// convert returns the parameter that pgx would send for arg. That can depend on the parameter's type, which only the host knows.
func convert(arg any) (sdk.SQLParam, error) {
	value, unsupported := driver.DefaultParameterConverter.ConvertValue(arg)
	p, v := paramOf(value), reflect.ValueOf(arg)
	switch arg.(type) {
	case nil, string, int, int64, bool, driver.Valuer, time.Time, *time.Time, []byte, json.RawMessage:
		return p, unsupported
	}
	if kind := v.Kind(); (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) && v.IsNil() {
		return sdk.SQLParam{}, nil
	}
	if d, ok := reflect.Indirect(v).Interface().(time.Duration); ok {
		// PostgreSQL 14 reads only 32 bits for each unit.
		p.Variants = variants(fmt.Sprintf("%+d hours %+d seconds %+d microseconds", int64(d/time.Hour), int64(d%time.Hour/time.Second), (d%time.Second).Microseconds()), oidInterval)
	}
	if named, ok := arg.(fmt.Stringer); ok && v.Kind() != reflect.String && (unsupported == nil || v.Kind() != reflect.Slice) {
		return convertNamed(named, p, unsupported == nil)
	}
	switch {
	case unsupported == nil:
		return p, nil
	case v.Kind() == reflect.Pointer:
		return convert(v.Elem().Interface())
	case v.CanUint(): // beyond int64
		return paramOf(strconv.FormatUint(v.Uint(), 10)), nil
	case v.Kind() == reflect.Array && v.Type().ConvertibleTo(reflect.TypeFor[[16]byte]()):
		id := v.Convert(reflect.TypeFor[[16]byte]()).Interface().([16]byte)
		return paramOf(hex.EncodeToString(id[:])), nil // a uuid
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		return convertList(v)
	}
	text, err := json.Marshal(arg)
	return sdk.SQLParam{Data: text}, err
}

func variants(text string, oids ...uint32) map[uint32][]byte {
	all := map[uint32][]byte{}
	for _, oid := range oids {
		all[oid] = []byte(text)
	}
	return all
}

// convertNamed is for a value with a String method, such as an enum or an address. plain is its underlying value, if it has one.
func convertNamed(named fmt.Stringer, plain sdk.SQLParam, hasPlain bool) (sdk.SQLParam, error) {
	if !hasPlain {
		return withJSON(paramOf(named.String()), named), nil
	}
	asText := variants(named.String(), oidText, oidVarchar, oidChar, oidInet, oidCIDR, oidMACAddr)
	maps.Copy(asText, plain.Variants)
	plain.Variants = asText
	return plain, nil
}

func withJSON(p sdk.SQLParam, value any) sdk.SQLParam {
	if text, err := json.Marshal(value); err == nil {
		if p.Variants == nil {
			p.Variants = map[uint32][]byte{}
		}
		p.Variants[oidJSON], p.Variants[oidJSONB] = text, text
	}
	return p
}

// arrayOIDs are the array types of the elements that can have variants.
var arrayOIDs = map[uint32]uint32{oidText: 1009, oidVarchar: 1015, oidInet: 1041, oidInterval: 1187}

// convertList returns an array, or JSON for a parameter of that type.
func convertList(list reflect.Value) (p sdk.SQLParam, err error) {
	elements := make([]sdk.SQLParam, list.Len())
	for i := range elements {
		if elements[i], err = convert(list.Index(i).Interface()); err != nil {
			return p, err
		}
	}
	inner := list.Type().Elem()
	nested := inner.Kind() == reflect.Slice && inner.Elem().Kind() != reflect.Uint8 && !inner.Implements(reflect.TypeFor[driver.Valuer]())
	p = withJSON(sdk.SQLParam{Data: arrayOf(elements, 0, nested)}, list.Interface())
	for oid, arrayOID := range arrayOIDs {
		if p.Variants != nil && slices.ContainsFunc(elements, func(e sdk.SQLParam) bool { return e.Variants[oid] != nil }) {
			p.Variants[arrayOID] = arrayOf(elements, oid, nested)
		}
	}
	if inner == reflect.TypeFor[json.RawMessage]() { // bytes, but not for a bytea
		for i := range elements {
			elements[i].IsBytes = false
		}
		p.Data = arrayOf(elements, 0, false)
	}
	return p, nil
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// arrayOf returns an array whose elements have the type oid. Nested ones are arrays themselves.
func arrayOf(elements []sdk.SQLParam, oid uint32, nested bool) []byte {
	texts := make([]string, len(elements))
	for i, e := range elements {
		if variant := e.Variants[oid]; variant != nil {
			e = sdk.SQLParam{Data: variant}
		}
		switch {
		case e.Data == nil:
			texts[i] = "NULL"
		case nested:
			texts[i] = string(e.Data)
		case e.IsBytes:
			texts[i] = `"\\x` + hex.EncodeToString(e.Data) + `"`
		default:
			texts[i] = `"` + arrayEscapes.Replace(string(e.Data)) + `"`
		}
	}
	return []byte("{" + strings.Join(texts, ",") + "}")
}

// paramOf returns PostgreSQL's text form of a converted value.
func paramOf(value driver.Value) sdk.SQLParam {
	text := []byte{}
	switch v := value.(type) {
	case []byte:
		return sdk.SQLParam{Data: v, IsBytes: true}
	case string:
		text = append(text, v...)
	case int64:
		text = strconv.AppendInt(text, v, 10)
	case bool:
		text = strconv.AppendBool(text, v)
	case float64:
		text = append(text, formatFloat(v)...)
	case time.Time:
		text = append(text, formatTime(v)...)
	default:
		return sdk.SQLParam{}
	}
	return sdk.SQLParam{Data: text}
}

func formatFloat(f float64) string {
	switch {
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// formatTime cuts t to PostgreSQL's microseconds, as pgx does. Rounding could move it to the next day.
func formatTime(t time.Time) string {
	year, era := t.Year(), ""
	if year <= 0 {
		year, era = 1-year, " BC"
	}
	digits := strconv.Itoa(year)
	return strings.Repeat("0", max(4-len(digits), 0)) + digits + t.Format("-01-02 15:04:05.999999Z07:00:00") + era
}
