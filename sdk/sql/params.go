package sql

import (
	"database/sql/driver"
	"encoding/hex"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"parley/sdk"
)

// convert is the conversion of database/sql, extended to slices.
func convert(arg any) (driver.Value, error) {
	value, err := driver.DefaultParameterConverter.ConvertValue(arg)
	list := reflect.ValueOf(arg)
	if _, custom := arg.(driver.Valuer); err == nil || custom || list.Kind() != reflect.Slice {
		return value, err
	}
	if list.IsNil() {
		return nil, nil
	}
	elements := make([]string, list.Len())
	for i := range elements {
		if value, err = driver.DefaultParameterConverter.ConvertValue(list.Index(i).Interface()); err != nil {
			return nil, err
		}
		elements[i] = arrayElement(paramOf(value))
	}
	return "{" + strings.Join(elements, ",") + "}", nil
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func arrayElement(p sdk.SQLParam) string {
	switch {
	case p.Data == nil:
		return "NULL"
	case p.IsBytes:
		return `"\\x` + hex.EncodeToString(p.Data) + `"`
	}
	return `"` + arrayEscapes.Replace(string(p.Data)) + `"`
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

// numberPlaceholders turns ? into $1, $2 and so on, for libraries that do not know this driver. It changes only a statement that could
// not run otherwise: one with as many question marks as arguments, outside quotes and comments, and no $ there.
func numberPlaceholders(text string, args int) string {
	if args == 0 || !strings.Contains(text, "?") {
		return text
	}
	var numbered strings.Builder
	found := 0
	for rest := text; rest != ""; {
		length := tokenLength(rest)
		switch rest[0] {
		case '$':
			return text
		case '?':
			found++
			numbered.WriteString("$" + strconv.Itoa(found))
		default:
			numbered.WriteString(rest[:length])
		}
		rest = rest[length:]
	}
	if found != args {
		return text
	}
	return numbered.String()
}

var enclosures = [][2]string{{"'", "'"}, {`"`, `"`}, {"--", "\n"}, {"/*", "*/"}}

// tokenLength is the length of the quoted text or comment at the start of text, and otherwise 1.
func tokenLength(text string) int {
	for _, e := range enclosures {
		if inside, opens := strings.CutPrefix(text, e[0]); opens {
			_, after, _ := strings.Cut(inside, e[1])
			return len(text) - len(after)
		}
	}
	return 1
}
