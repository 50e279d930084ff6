package config

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/internal/text/timestamp"
)

// Switch is on or off; true and false are accepted for the same.
type Switch bool

// UnmarshalText reads on, off, true or false, in any case.
func (s *Switch) UnmarshalText(text []byte) error {
	switch strings.ToLower(string(text)) {
	case "on", "true":
		*s = true
	case "off", "false":
		*s = false
	default:
		return fmt.Errorf("must be on or off (true or false), got %q", text)
	}
	return nil
}

// String is "on" or "off", as the documents spell it.
func (s Switch) String() string { return broker.OnOff(bool(s)) }

// MarshalText writes what UnmarshalText reads.
func (s Switch) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Replicas is a number of replicas, or auto for those that the master has.
type Replicas int

const autoReplicas Replicas = -1

// UnmarshalText reads auto or a number from 0.
func (r *Replicas) UnmarshalText(text []byte) error {
	if strings.EqualFold(string(text), "auto") {
		*r = autoReplicas
		return nil
	}
	n, err := parseWhole(string(text))
	if err != nil || n < 0 || n > math.MaxInt32 {
		return fmt.Errorf("must be auto or a number of replicas such as 1, got %q", text)
	}
	*r = Replicas(n)
	return nil
}

// MarshalText writes what UnmarshalText reads.
func (r Replicas) MarshalText() ([]byte, error) {
	if r == autoReplicas {
		return []byte("auto"), nil
	}
	return strconv.AppendInt(nil, int64(r), 10), nil
}

// Size is a number of bytes, written with or without one of the units B, KiB,
// MiB and GiB.
type Size int64

// UnmarshalText reads a size.
func (s *Size) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSize(string(text))
	return err
}

// String formats the size in the largest unit that divides it evenly.
func (s Size) String() string {
	text := strconv.FormatInt(int64(s), 10)
	for _, u := range sizeUnits {
		if s > 0 && u.bytes > 1 && int64(s)%u.bytes == 0 {
			text = strconv.FormatInt(int64(s)/u.bytes, 10) + u.suffix
		}
	}
	return text
}

// MarshalText writes what UnmarshalText reads.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

var sizeUnits = []struct {
	suffix string
	bytes  int64
}{{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"B", 1}}

// ParseSize reads a size such as 64MiB, 512 KiB or 262144. It rejects a negative one, a fraction, and any other unit.
func ParseSize(text string) (Size, error) {
	digits, unit := text, int64(1)
	for _, u := range sizeUnits {
		if rest, ok := strings.CutSuffix(text, u.suffix); ok {
			digits, unit = strings.TrimSpace(rest), u.bytes
			break
		}
	}
	v, err := strconv.ParseUint(strings.TrimSuffix(digits, ".0"), 10, 63) // programs write 4096.0 in JSON
	if err != nil || int64(v) > math.MaxInt64/unit {
		return 0, fmt.Errorf("must be a size such as 64MiB, 512KiB or 262144, got %q", text)
	}
	return Size(int64(v) * unit), nil
}

// Duration is a span of time, written as 500ms, 5s, 1m30s, 2h or 7d.
type Duration time.Duration

const second = Duration(time.Second)

// UnmarshalText reads a duration.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := ParseDuration(string(text))
	*d = Duration(v)
	return err
}

// MarshalText writes what UnmarshalText reads.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// String writes the duration as people do: 5m, where Go has 5m0s.
func (d Duration) String() string {
	text := time.Duration(d).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// parseWhole reads a whole number: 1000000, 1_000_000 or 1e6. One that begins with 0 is rejected, since some read it as
// octal.
func parseWhole(text string) (int, error) {
	digits := strings.TrimLeft(text, "+-")
	if len(digits) < 2 || digits[0] != '0' || digits[1] < '0' || digits[1] > '9' {
		if v, err := strconv.ParseInt(text, 0, 0); err == nil {
			return int(v), nil
		}
		if v, err := strconv.ParseFloat(text, 64); err == nil && v == math.Trunc(v) && math.Abs(v) < 1<<53 {
			return int(v), nil
		}
	}
	return 0, fmt.Errorf("must be a whole number such as 10, got %q", text)
}

// parseNumber reads a number that may have a fraction.
func parseNumber(text string) (float64, error) {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("must be a number such as 0.5, got %q", text)
	}
	return v, nil
}

var scalarForms = map[reflect.Type]string{
	reflect.TypeFor[Switch]():    "on or off",
	reflect.TypeFor[Size]():      "a size such as 64MiB",
	reflect.TypeFor[Duration]():  "a duration such as 5s",
	reflect.TypeFor[Rate]():      "a rate such as 50/s",
	reflect.TypeFor[time.Time](): "a timestamp such as 2026-11-30T00:00:00Z",
	reflect.TypeFor[Secret]():    "env:VARIABLE or file:PATH",
	reflect.TypeFor[string]():    "a string",
}

// wanted describes the expected form of a scalar of type t, for errors.
func wanted(t reflect.Type) string { return cmp.Or(scalarForms[t], "a number") }

// kindOf names n's YAML kind, for errors.
func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.SequenceNode:
		return "a sequence (a list)"
	case yaml.MappingNode:
		return "a mapping (key: value)"
	}
	return strconv.Quote(n.Value)
}

// ParseDuration reads a duration such as 500ms, 2h or 7d; see timestamp.ParseDuration.
func ParseDuration(text string) (time.Duration, error) { return timestamp.ParseDuration(text) }
