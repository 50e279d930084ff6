package guest

import (
	"slices"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"parley/sdk/abi"
)

// telemetryText is args.text for a text of at most limit bytes.
func (in *instance) telemetryText(b []byte, limit int) string {
	cut := len(b) > limit
	b = b[:min(len(b), limit)]
	in.charge(len(b) * (textPrice + in.secrets.price()))
	text := strings.ToValidUTF8(in.secrets.hide(string(b), false, cut), "\uFFFD")
	if cut {
		text = strings.TrimSuffix(text, "\uFFFD") + ellipsis
	}
	return shorten(text, limit)
}

const ellipsis = "…"

// shorten cuts valid UTF-8 to limit bytes, and marks that.
func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(ellipsis)], "") + ellipsis
}

// attribute decodes an attribute, and returns how many bytes it counts. It reports false for an invalid one.
func (in *instance) attribute(key []byte, typ uint32, value []byte, textLimit int) (_ attribute.KeyValue, size int, ok bool) {
	a := attribute.KeyValue{Key: attribute.Key(in.telemetryText(key, maxTelemetryName))}
	isArray, itemType := typ&abi.AttributeArray != 0, typ&^abi.AttributeArray
	if len(key) == 0 || itemType > abi.PropertyBoolean {
		return a, 0, false
	}
	var texts []string
	redacted := false
	add := func(item []byte, _ bool) {
		if size+len(ellipsis) >= textLimit { // the rest of an array
			return
		}
		text := in.telemetryText(item, textLimit-size)
		texts, size, redacted = append(texts, text), size+len(text)+1, redacted || text != string(item)
	}
	if !isArray {
		add(value, false)
	} else if in.charge(len(value)); !abi.ParseValues(value, add) {
		return a, 0, false
	}
	// A secret can be a number, and JSON has no NaN or infinity.
	if redacted || itemType == abi.PropertyFloat && slices.ContainsFunc(texts, isNonFinite) {
		itemType = abi.PropertyText
	}
	switch itemType {
	case abi.PropertyInteger:
		a.Value, ok = typedValue(texts, isArray, parseInteger, attribute.Int64Value, attribute.Int64SliceValue)
	case abi.PropertyFloat:
		a.Value, ok = typedValue(texts, isArray, parseFloat, attribute.Float64Value, attribute.Float64SliceValue)
	case abi.PropertyBoolean:
		a.Value, ok = typedValue(texts, isArray, strconv.ParseBool, attribute.BoolValue, attribute.BoolSliceValue)
	default:
		a.Value, ok = typedValue(texts, isArray, parseText, attribute.StringValue, attribute.StringSliceValue)
	}
	return a, attributeBytes(a), ok
}

func isNonFinite(text string) bool {
	value, err := parseFloat(text)
	return err == nil && !isFinite(value)
}

func parseInteger(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }
func parseFloat(text string) (float64, error) { return strconv.ParseFloat(text, 64) }
func parseText(text string) (string, error)   { return text, nil }

func typedValue[T any](texts []string, isArray bool, parse func(string) (T, error), one func(T) attribute.Value, many func([]T) attribute.Value) (attribute.Value, bool) {
	items := make([]T, len(texts))
	for i, text := range texts {
		var err error
		if items[i], err = parse(text); err != nil {
			return attribute.Value{}, false
		}
	}
	if isArray {
		return many(items), true
	}
	return one(items[0]), true
}

// attributeBytes estimates the memory of an attribute.
func attributeBytes(a attribute.KeyValue) int {
	size := itemBytes + len(a.Key)
	switch a.Value.Type() {
	case attribute.STRING:
		size += len(a.Value.AsString())
	case attribute.STRINGSLICE:
		for _, text := range a.Value.AsStringSlice() {
			size += itemBytes + len(text)
		}
	case attribute.INT64SLICE:
		size += 8 * len(a.Value.AsInt64Slice())
	case attribute.FLOAT64SLICE:
		size += 8 * len(a.Value.AsFloat64Slice())
	case attribute.BOOLSLICE:
		size += len(a.Value.AsBoolSlice())
	}
	return size
}

// attributeSet is a list of attributes with its limits.
type attributeSet struct {
	all       *[]attribute.KeyValue
	most      int
	textLimit int
	bytes     *int // used so far, also by other sets
	byteLimit int
	ofAttempt bool
	dropped   *int
	option    string // the key that is read by optionIn, and is no attribute; may be ""
}

// These options travel as attributes, which every SDK can pass.
const (
	onCommitOption   = "parley.on_commit"  // of a measurement
	tracestateOption = "parley.tracestate" // of a link
)

// optionIn returns the text of an option in a well-formed attribute list, or "".
func (in *instance) optionIn(list []byte, option string) string {
	var found []byte
	abi.ParseAttributes(list, func(key []byte, _ uint32, value []byte) {
		if string(key) == option {
			found = value
		}
	})
	return in.telemetryText(found, maxAttributeText)
}

// fits reports whether s can take that many more bytes.
func (in *instance) fits(s *attributeSet, bytes int) bool {
	if isOfSpans := s.bytes == &in.telemetry.spanBytes; isOfSpans {
		return in.makeRoom(bytes)
	}
	return *s.bytes+bytes <= s.byteLimit
}

// isReserved reports whether Parley's own attributes may have that key.
func (s *attributeSet) isReserved(key string) bool {
	return strings.HasPrefix(key, "parley.") || s.ofAttempt && (strings.HasPrefix(key, "messaging.") || key == "error.type")
}

// setAttribute adds an attribute or replaces that of its key, or else drops it. It reports false for an invalid one.
func (in *instance) setAttribute(s *attributeSet, key []byte, typ uint32, value []byte) (valid bool) {
	a, size, valid := in.attribute(key, typ, value, s.textLimit)
	i := slices.IndexFunc(*s.all, func(other attribute.KeyValue) bool { return other.Key == a.Key })
	if i >= 0 {
		size -= attributeBytes((*s.all)[i])
	}
	switch {
	case !valid:
		in.drop("the attribute %q has no key, or a value that is not of its type", a.Key)
	case s.isReserved(string(a.Key)):
		in.drop("the attribute %q is Parley's own: give it another name", a.Key)
	case i < 0 && len(*s.all) >= s.most:
		in.drop("the attribute %q exceeds the limit of %d attributes", a.Key, s.most)
	case !in.fits(s, size):
		in.drop("the attribute %q exceeds the attempt's limit of %d KiB", a.Key, s.byteLimit>>10)
	case i >= 0:
		(*s.all)[i], *s.bytes = a, *s.bytes+size
		return true
	default:
		*s.all, *s.bytes = append(*s.all, a), *s.bytes+size
		return true
	}
	*s.dropped++
	return valid
}

// setAttributes is setAttribute for each of a well-formed attribute list. A long list can take many slices of fuel.
func (in *instance) setAttributes(s *attributeSet, list []byte) {
	abi.ParseAttributes(list, func(key []byte, typ uint32, value []byte) {
		in.pay(itemBytes * textPrice)
		if s.option == "" || string(key) != s.option {
			in.setAttribute(s, key, typ, value)
		}
	})
}

// propertyList reads a property list or an attribute list, which stays in the guest's memory.
func (a *args) propertyList() []byte {
	list := a.view()
	if !abi.ParseProperties(list, func(_, _ []byte) {}) {
		a.refuse(abi.ErrInvalid)
	}
	return list
}

// spanAttributes returns the attributes of a span, event or link with their limits.
func (in *instance) spanAttributes(all *[]attribute.KeyValue, dropped *int) attributeSet {
	return attributeSet{all: all, dropped: dropped, most: maxSpanAttributes, textLimit: maxAttributeText, bytes: &in.telemetry.spanBytes, byteLimit: maxSpanBytes}
}
