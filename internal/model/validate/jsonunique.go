package validate

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// twiceError says which items of an array are equal.
type twiceError struct{ first, second int }

func (e *twiceError) Error() string {
	return fmt.Sprintf("items at %d and %d are equal", e.first, e.second)
}

// unique finds two equal items in one pass: equal values, however written, have equal texts.
func (m *meter) unique(items []any) error {
	if len(items) < 2 {
		return nil
	}
	seen := make(map[string]int, len(items))
	var text []byte
	for i, item := range items {
		text = m.canonical(text[:0], item)
		if first, twice := seen[string(text)]; twice {
			return &twiceError{first, i}
		}
		seen[string(text)] = i
	}
	return nil
}

// canonical appends a canonical encoding of v, which is the same exactly for equal values.
func (m *meter) canonical(to []byte, v any) []byte {
	m.spend(1)
	switch v := v.(type) {
	case string:
		m.spend(len(v) / 64)
		to = append(strconv.AppendInt(append(to, '"'), int64(len(v)), 10), ':')
		return append(to, v...)
	case json.Number:
		m.spend(len(v) / 16)
		if n, ok := new(big.Rat).SetString(string(v)); ok {
			return append(append(to, '#'), n.RatString()...)
		}
		return append(append(to, '?'), v...)
	case []any:
		to = append(to, '[')
		for _, item := range v {
			to = m.canonical(to, item)
		}
		return append(to, ']')
	case map[string]any:
		to = append(to, '{')
		for _, name := range slices.Sorted(maps.Keys(v)) {
			to = m.canonical(m.canonical(to, name), v[name])
		}
		return append(to, '}')
	}
	return fmt.Append(to, v, ";")
}

// reason is what a mismatch says, without the schema's address.
func reason(mismatch *jsonschema.ValidationError) string {
	if format, ok := mismatch.ErrorKind.(*kind.Format); ok {
		if twice, ok := format.Err.(*twiceError); ok {
			return twice.Error()
		}
	}
	if unit := mismatch.DetailedOutput(); unit.Error != nil {
		return unit.Error.String()
	}
	return mismatch.Error()
}
