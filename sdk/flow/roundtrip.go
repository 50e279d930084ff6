package flow

import (
	"encoding/json"
	"fmt"
	"log"
	"reflect"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"parley/sdk/internal/attempt"
	"parley/sdk/internal/cause"
)

// stepResult is what a step's body has returned, with a pointer to a zero value of the type that the function will get.
type stepResult struct{ value, into any }

// checkRoundTrip decodes the JSON of value as the function will, and compares the two.
func checkRoundTrip(value any, data []byte, into any) error {
	if err := decode(data, into); err != nil {
		return fmt.Errorf("it cannot be read back (%w); use a concrete type, or give it an UnmarshalJSON method", err)
	}
	c := comparison{rejectsUnexported: true}
	err := c.check(value, reflect.ValueOf(into).Elem())
	if err == nil && c.lostZone != "" {
		if _, hasWarned := warnedTypes.LoadOrStore(reflect.TypeOf(value), true); !hasWarned {
			log.Printf("parley: a step's %T: the time at value%s arrives with a fixed offset, without the daylight saving time of %s; call In on it in the workflow",
				value, c.lostZonePath, c.lostZone)
		}
	}
	return err
}

// warnedTypes has the types of the results whose time zone has been warned of.
var warnedTypes sync.Map

// comparison notes the first time whose arithmetic changes, because JSON has only its offset.
type comparison struct {
	lostZone, lostZonePath string
	rejectsUnexported      bool // only a step's result is encoded once; a replay must get past the inputs that it has got past before
}

// isLostField reports whether an unexported field of one of the program's own types has data. Locks and protobuf's caches are none.
func isLostField(field reflect.StructField, value reflect.Value) bool {
	isMachinery := field.Type.PkgPath() == "sync" || strings.HasPrefix(field.Type.PkgPath(), "google.golang.org/protobuf/") || field.Name == "sizeCache"
	return !value.IsZero() && !isMachinery && attempt.IsOwn(field.PkgPath+".")
}

func (c *comparison) check(value any, got reflect.Value) error {
	if path, problem := c.findChanged(reflect.ValueOf(value), got); problem != "" {
		return fmt.Errorf("value%s %s", path, problem)
	}
	return nil
}

func (c *comparison) noteZone(sent, got reflect.Value) {
	sent, got = reflect.Indirect(sent), reflect.Indirect(got)
	isTime := func(v reflect.Value) bool {
		return v.IsValid() && v.Type() == reflect.TypeFor[time.Time]() && v.CanInterface()
	}
	if c.lostZone != "" || !isTime(sent) || !isTime(got) {
		return
	}
	before, after := sent.Interface().(time.Time), got.Interface().(time.Time)
	for months := 3; months < 12 && !before.IsZero(); months += 3 {
		if !before.AddDate(0, months, 0).Equal(after.AddDate(0, months, 0)) {
			c.lostZone = before.Location().String()
		}
	}
}

// within compares the parts of two values that of selects, and puts the part's name before the paths that it finds.
func (c *comparison) within(sent, got reflect.Value, of func(reflect.Value) reflect.Value, name func() string) (path, problem string) {
	if got.IsValid() {
		got = of(got)
	}
	hadLostZone := c.lostZone != ""
	if path, problem = c.findChanged(of(sent), got); problem != "" {
		return name() + path, problem
	}
	if !hadLostZone && c.lostZone != "" {
		c.lostZonePath = name() + c.lostZonePath
	}
	return "", ""
}

// findChanged returns the first difference other than the conversions that docs/reference/values.md lists. Inside an interface, where
// JSON's own types replace Go's, got is invalid and only strings are checked.
func (c *comparison) findChanged(sent, got reflect.Value) (path, problem string) {
	if !sent.IsValid() || sent.Type() == reflect.TypeFor[json.Number]() { // an empty one is written as 0
		return "", ""
	}
	if encodesItself(sent) {
		c.noteZone(sent, got)
		return "", ""
	}
	if got.IsValid() && got.Type() != sent.Type() {
		got = reflect.Value{}
	}
	switch sent.Kind() {
	case reflect.Interface:
		return c.findChanged(sent.Elem(), reflect.Value{})
	case reflect.Pointer:
		if got.IsValid() && got.IsNil() {
			return c.findChanged(sent.Elem(), reflect.Zero(sent.Type().Elem()))
		}
		return c.within(sent, got, reflect.Value.Elem, func() string { return "" })
	case reflect.Struct:
		for i := range sent.NumField() {
			field := sent.Type().Field(i)
			isVisible := field.IsExported() || field.Anonymous && cause.Indirect(field.Type).Kind() == reflect.Struct
			isOmitted := field.Tag.Get("json") == "-"
			if !isVisible && !isOmitted && c.rejectsUnexported && isLostField(field, sent.Field(i)) {
				return "." + field.Name, "is not exported, so it would arrive empty; export it, or tag it `json:\"-\"` if the workflow does not need it"
			}
			if !isVisible || isOmitted {
				continue
			}
			of := func(v reflect.Value) reflect.Value { return v.Field(i) }
			if path, problem = c.within(sent, got, of, func() string { return "." + field.Name }); problem != "" {
				return path, problem
			}
		}
	case reflect.Slice, reflect.Array:
		if got.IsValid() && got.Len() != sent.Len() {
			return "", changed
		}
		for i := 0; i < sent.Len() && sent.Type().Elem().Kind() != reflect.Uint8; i++ {
			of := func(v reflect.Value) reflect.Value { return v.Index(i) }
			if path, problem = c.within(sent, got, of, func() string { return fmt.Sprintf("[%d]", i) }); problem != "" {
				return path, problem
			}
		}
	case reflect.Map:
		for _, key := range sent.MapKeys() {
			name := func() string { return fmt.Sprintf("[%#v]", key) }
			if path, problem = c.findChanged(key, reflect.Value{}); problem != "" {
				return name() + path, problem
			}
			if path, problem = c.within(sent, got, func(v reflect.Value) reflect.Value { return v.MapIndex(key) }, name); problem != "" {
				return path, problem
			}
		}
		if got.IsValid() && got.Len() != sent.Len() {
			return "", changed
		}
	default:
		if sent.Kind() == reflect.String && !utf8.ValidString(sent.String()) {
			return "", "is not UTF-8, so its bytes would change; use []byte, or strings.ToValidUTF8"
		}
		if got.IsValid() && sent.Comparable() && !got.Equal(sent) {
			return "", changed
		}
	}
	return "", ""
}

const changed = "would read back as another value; give each field its own JSON name, and pair an UnmarshalJSON with a MarshalJSON"
