package validate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"parley/internal/model/validate/wellformed"
)

// decodeJSON decodes a checked document without rounding its numbers, and says how deep it nests.
func decodeJSON(document []byte) (value any, depth int, failed *Error) {
	if err := wellformed.JSON(document); err != nil {
		return nil, 0, malformed(JSONSchema, err)
	}
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		return nil, 0, &Error{Kind: JSONSchema, Reason: err.Error()}
	}
	depth, bad := checkNumbers(value)
	if bad != nil {
		return nil, 0, &Error{Kind: JSONSchema, Position: whole(bad.pointer()), Reason: fmt.Sprintf("a number of more than %d characters, or an exponent beyond ±%d", MaxNumber, MaxNumber)}
	}
	return value, depth, nil
}

// place is a value's path, innermost name first. It is built only for a rejected value, since a pointer for every value would cost the
// length of all names above it.
type place []string

func (p place) pointer() string {
	var b strings.Builder
	for i := len(p) - 1; i >= 0; i-- {
		b.WriteString("/" + pointerEscape.Replace(p[i]))
	}
	return b.String()
}

// checkNumbers finds a number that the schema library, which computes exactly, would take too long over or panic on. It returns how deep the
// value nests.
func checkNumbers(value any) (depth int, bad place) {
	switch v := value.(type) {
	case json.Number:
		if !isSmall(string(v)) {
			return 0, place{}
		}
	case []any:
		for i, element := range v {
			below, bad := checkNumbers(element)
			if bad != nil {
				return 0, append(bad, strconv.Itoa(i))
			}
			depth = max(depth, below+1)
		}
	case map[string]any:
		for name, member := range v {
			below, bad := checkNumbers(member)
			if bad != nil {
				return 0, append(bad, name)
			}
			depth = max(depth, below+1)
		}
	}
	return depth, nil
}

// whole formats a JSON pointer so that the empty one, which means the whole document, is visible.
func whole(pointer string) string { return cmp.Or(pointer, "/") }

// pointerEscape writes a member's name as a token of a JSON pointer.
var pointerEscape = strings.NewReplacer("~", "~0", "/", "~1")

// isSmall reports whether a JSON number is within the bounds.
func isSmall(number string) bool {
	if len(number) > MaxNumber {
		return false
	}
	i := strings.IndexAny(number, "eE")
	if i < 0 {
		return true
	}
	exponent, err := strconv.Atoi(number[i+1:])
	return err == nil && exponent >= -MaxNumber && exponent <= MaxNumber
}
