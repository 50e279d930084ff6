package record

import (
	"strconv"
	"time"
)

// Int parses a number. It returns 0 for malformed input, as for an absent field.
func Int(s string) int64 {
	if s == "" { // many fields are absent, and an error would be allocated
		return 0
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// Time parses a timestamp in ms. It returns the zero time for malformed input.
func Time(s string) time.Time {
	if s == "" {
		return time.Time{}
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(n).UTC()
}

// ScoreTime converts a sorted set score in ms to a time.
func ScoreTime(score float64) time.Time { return time.UnixMilli(int64(score)).UTC() }

// Duration writes a time to live or a delay in ms, at least 1; "" when there is none.
func Duration(d time.Duration) string {
	if d <= 0 {
		return ""
	}
	return strconv.FormatInt(max(1, d.Milliseconds()), 10)
}

// digits reports whether s is a number as scripts write it.
func digits(s string) bool {
	if s == "" || len(s) > 18 {
		return false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}

// Flag encodes a boolean as 1 or 0.
func Flag(on bool) string {
	if on {
		return "1"
	}
	return "0"
}
