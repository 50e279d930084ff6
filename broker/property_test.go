package broker

import (
	"errors"
	"math"
	"testing"
	"time"
)

func TestValuesOfProperties(t *testing.T) {
	for _, c := range []struct {
		value any
		text  string
		typ   PropertyType
	}{
		{"9", "9", PropertyText},
		{[]byte{0xff, 0}, "\xff\x00", PropertyText},
		{9, "9", PropertyInteger},
		{int64(math.MinInt64), "-9223372036854775808", PropertyInteger},
		{1.5, "1.5", PropertyFloat},
		{2.0, "2.0", PropertyFloat},
		{math.Copysign(0, -1), "-0.0", PropertyFloat},
		{1e21, "1e+21", PropertyFloat},
		{math.SmallestNonzeroFloat64, "5e-324", PropertyFloat},
		{true, "true", PropertyBoolean},
		{time.Date(2026, 11, 30, 1, 0, 0, 0, time.FixedZone("", 3600)), "2026-11-30T00:00:00Z", PropertyTime},
		{time.Date(2026, 11, 30, 0, 0, 0, 120_000_001, time.UTC), "2026-11-30T00:00:00.120000001Z", PropertyTime},
		{time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC), "0000-01-01T00:00:00Z", PropertyTime},
	} {
		text, typ, err := PropertyOf(c.value)
		if text != c.text || typ != c.typ || err != nil {
			t.Errorf("%v: got %q, %v, %v; want %q, %v", c.value, text, typ, err, c.text, c.typ)
		}
		if !typ.ProperValue(text) {
			t.Errorf("%q is not the proper %v", text, typ)
		}
	}
	for _, bad := range []any{nil, math.Inf(1), math.NaN(), uint8(1), []string{"a"}, map[string]any{}, time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if _, _, err := PropertyOf(bad); !errors.Is(err, ErrPropertyValue) {
			t.Errorf("%v: got %v", bad, err)
		}
	}
}

func FuzzPropertyValue(f *testing.F) {
	for _, s := range []string{"9", "-0", "1.5", "1e400", "0x1p-2", "true", "2026-11-30T00:00:00Z", "9999-12-31T23:59:59-01:00", "2026-11-30T00:00:00,5Z"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for typ := range PropertyTime + 1 {
			v, err := typ.Value(text)
			if err != nil {
				continue
			}
			proper, same, err := PropertyOf(v)
			if err != nil {
				continue // infinite, or a year that another zone is in
			}
			again, err := typ.Value(proper)
			if same != typ || err != nil || again != v && typ != PropertyTime || !typ.ProperValue(proper) {
				t.Errorf("%q is the %v %v, written as %q, which is %v (%v)", text, typ, v, proper, again, err)
			}
		}
	})
}
