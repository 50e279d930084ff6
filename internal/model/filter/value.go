package filter

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"parley/internal/text/english"
	"parley/internal/text/timestamp"
)

// Kind is the type of a Value.
type Kind uint8

// The kinds. A message without a property has a value of KindMissing for it.
const (
	KindMissing Kind = iota
	KindNull
	KindString
	KindInt
	KindFloat
	KindBool
	KindTime
	KindDuration
	KindBytes
)

// String is how errors and explanations name the kind.
func (k Kind) String() string {
	return [...]string{"missing", "null", "string", "integer", "float", "boolean", "time", "duration", "bytes"}[k]
}

// Value is what a property holds, with its type. The zero Value is that of a property that is missing. Values do not change.
type Value struct {
	kind        Kind
	isTimestamp bool   // of a string: see beside
	nano        int32  // of a time, within its second
	num         int64  // an integer, the bits of a float, 1 for true, the nanoseconds of a duration, the Unix second of a time
	text        string // a string, or bytes
}

// Null returns the value of a property that exists but has no value.
func Null() Value { return Value{kind: KindNull} }

// String is a string. It is compared byte by byte.
func String(s string) Value { return Value{kind: KindString, text: s} }

// Int is an integer.
func Int(i int64) Value { return Value{kind: KindInt, num: i} }

// Float is a floating-point number.
func Float(f float64) Value { return Value{kind: KindFloat, num: int64(math.Float64bits(f))} }

// Bool is true or false.
func Bool(b bool) Value {
	if b {
		return Value{kind: KindBool, num: 1}
	}
	return Value{kind: KindBool}
}

// Time returns a timestamp value, without its zone.
func Time(t time.Time) Value {
	return Value{kind: KindTime, num: t.Unix(), nano: int32(t.Nanosecond())}
}

// beside returns v as an operand whose other one is w. A parameter with broker.RuleParameter.IsTimestamp takes the type that fits.
func (v Value) beside(w Value) Value {
	if v.isTimestamp && (w.kind == KindTime || w.kind == KindDuration) {
		if at, err := timestamp.Parse(v.text); err == nil {
			return Time(at)
		}
	}
	return v
}

// Duration is a span of time.
func Duration(d time.Duration) Value { return Value{kind: KindDuration, num: int64(d)} }

// Bytes returns a value with a copy of b. Bytes support only equality tests.
func Bytes(b []byte) Value { return Value{kind: KindBytes, text: string(b)} }

// Kind is the value's type.
func (v Value) Kind() Kind { return v.kind }

// Any is the value as a string, int64, float64, bool, time.Time in UTC, time.Duration or a copy of its bytes; nil for one that is null or missing.
func (v Value) Any() any {
	switch v.kind {
	case KindString:
		return v.text
	case KindInt:
		return v.num
	case KindFloat:
		return v.float()
	case KindBool:
		return v.num == 1
	case KindTime:
		return v.time()
	case KindDuration:
		return time.Duration(v.num)
	case KindBytes:
		return []byte(v.text)
	}
	return nil
}

// String is the value as it would stand in a filter, where it can: 'it”s', 5, 2.0, TRUE, NULL.
func (v Value) String() string {
	switch v.kind {
	case KindNull:
		return "NULL"
	case KindString:
		return "'" + strings.ReplaceAll(v.text, "'", "''") + "'"
	case KindFloat:
		s := strconv.FormatFloat(v.float(), 'g', -1, 64)
		if !strings.ContainsAny(s, ".eIN") {
			s += ".0" // without it, it would be read as an integer
		}
		return s
	case KindBool:
		return strings.ToUpper(strconv.FormatBool(v.num == 1))
	case KindBytes:
		return "bytes " + strconv.QuoteToASCII(v.text)
	case KindMissing:
		return "missing"
	}
	s, _ := v.convert(KindString)
	return s.text
}

// longestShown is how many characters of a value an explanation or an error shows.
const longestShown = 60

// shown formats the value with its type, truncated for display.
func (v Value) shown() string {
	if v.kind == KindMissing || v.kind == KindNull {
		return v.kind.String()
	}
	head := v
	head.text = english.FirstRunes(v.text, longestShown)
	text := strings.TrimPrefix(head.String(), "bytes ")
	if v.kind == KindString && strings.ContainsFunc(head.text, unprintable) {
		text = strconv.Quote(head.text) // keep a sender's control characters off the terminal
	}
	s := "the " + v.kind.String() + " " + text
	if len(head.text) < len(v.text) {
		s += "…"
	}
	return s
}

func unprintable(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }

func (v Value) float() float64 {
	if v.kind == KindInt {
		return float64(v.num)
	}
	return math.Float64frombits(uint64(v.num))
}

// negative is a number with the other sign.
func (v Value) negative() Value {
	if v.kind == KindFloat {
		return Float(-v.float())
	}
	return Int(-v.num)
}

func (v Value) time() time.Time { return time.Unix(v.num, int64(v.nano)).UTC() }

// absent is true for what makes a comparison or a calculation unknown.
func (v Value) absent() bool { return v.kind == KindMissing || v.kind == KindNull }

func (v Value) number() bool { return v.kind == KindInt || v.kind == KindFloat }

// convert returns v as another type, and whether that type has an equal value.
func (v Value) convert(to Kind) (Value, bool) {
	switch {
	case v.kind == to || v.absent():
		return v, true
	case to == KindString:
		return v.convertToString()
	case v.kind == KindString:
		return parse(v.text, to)
	case v.kind == KindInt && to == KindFloat:
		return Float(v.float()), int64(v.float()) == v.num
	case v.kind == KindFloat && to == KindInt:
		f := v.float()
		return Int(int64(f)), f == math.Trunc(f) && math.Abs(f) < 1<<63
	}
	return v, false
}

func (v Value) convertToString() (Value, bool) {
	switch v.kind {
	case KindInt:
		return String(strconv.FormatInt(v.num, 10)), true
	case KindFloat:
		return String(strconv.FormatFloat(v.float(), 'g', -1, 64)), true
	case KindBool:
		return String(strconv.FormatBool(v.num == 1)), true
	case KindTime:
		return String(v.time().Format(time.RFC3339Nano)), true
	case KindDuration:
		return String(time.Duration(v.num).String()), true
	}
	return v, false
}

// timeSpan is a duration as .NET writes it: [days.]hours:minutes[:seconds[.fraction]].
var timeSpan = regexp.MustCompile(`^(-?)(?:(\d{1,6})\.)?([01]?\d|2[0-3]):([0-5]?\d)(?::([0-5]?\d(?:\.\d+)?))?$`)

// fromTimeSpan rewrites such a duration in Go's form, and leaves any other text as it is.
func fromTimeSpan(text string) string {
	f := timeSpan.FindStringSubmatch(text)
	if f == nil {
		return text
	}
	days, _ := strconv.Atoi(f[2]) // none is 0
	return f[1] + strconv.Itoa(24*days) + "h" + f[3] + "h" + f[4] + "m0" + f[5] + "s"
}

// parse reads a text as a value of a type.
func parse(text string, as Kind) (Value, bool) {
	switch as {
	case KindInt:
		i, err := strconv.ParseInt(text, 10, 64)
		return Int(i), err == nil
	case KindFloat:
		f, err := strconv.ParseFloat(text, 64)
		return Float(f), err == nil
	case KindBool:
		return Bool(strings.EqualFold(text, "true")), strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
	case KindTime:
		t, err := time.Parse(time.RFC3339Nano, text)
		return Time(t), err == nil
	case KindDuration:
		d, err := time.ParseDuration(fromTimeSpan(text))
		return Duration(d), err == nil
	case KindBytes:
		return Value{kind: KindBytes, text: text}, true
	}
	return Value{}, false
}
