package timestamp

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/broker"
)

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

// ParsePastTime parses a duration (how long ago), a timestamp, or a time of day in now's zone. A time later today means yesterday. Errors begin with name.
func ParsePastTime(name, text string, now time.Time) (ago time.Duration, at time.Time, err error) {
	if text = strings.TrimSpace(text); text == "" {
		return 0, at, nil
	}
	if ago, err = ParseDuration(text); err == nil && ago > 0 {
		return ago, at, nil
	} else if err == nil {
		return 0, now, nil
	}
	if at, err = Parse(text); err == nil {
		return 0, at, nil
	}
	day := strings.Replace(text, "T", " ", 1)
	for _, form := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04", time.DateOnly} {
		if at, err = time.ParseInLocation(form, day, now.Location()); err == nil {
			return 0, at, nil
		}
	}
	for _, form := range []string{"15:04:05", "15:04"} {
		if at, err = time.ParseInLocation(time.DateOnly+" "+form, now.Format(time.DateOnly)+" "+text, now.Location()); err == nil {
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return 0, at, nil
		}
	}
	return 0, at, broker.ErrInvalid.With("%s must be a duration such as 15m, a time such as 02:30 or a timestamp such as 2026-01-31T02:00:00Z, got %q", name, text)
}

// ParseTime is ParsePastTime for a caller that wants a timestamp: a duration counts back from now. It returns the zero time for "".
func ParseTime(name, text string, now time.Time) (time.Time, error) {
	ago, at, err := ParsePastTime(name, text, now)
	if ago > 0 {
		at = now.Add(-ago)
	}
	return at, err
}
