package api

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Time is a timestamp. In JSON it is RFC 3339 in UTC with milliseconds, or null when it is zero.
type Time time.Time

// Time returns t as a time.Time.
func (t Time) Time() time.Time { return time.Time(t) }

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) {
	if t.Time().IsZero() {
		return []byte("null"), nil
	}
	return []byte(t.Time().UTC().Format(`"2006-01-02T15:04:05.000Z07:00"`)), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Time) UnmarshalJSON(text []byte) error { return (*time.Time)(t).UnmarshalJSON(text) }

// ParseDuration parses a Go duration, or a whole number of days such as 7d. It rejects negative values, and numbers other than 0 without a unit.
func ParseDuration(text string) (time.Duration, error) {
	invalid := fmt.Errorf("must be a duration such as 500ms, 5s, 2h or 7d, got %q", text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 16)
		if err != nil {
			return 0, invalid
		}
		return time.Duration(n) * 24 * time.Hour, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, invalid
	}
	return d, nil
}
