package api

import "time"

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
