// Package timestamp reads the timestamps that users give.
package timestamp

import (
	"strings"
	"time"
)

// Parse reads RFC 3339, and its unambiguous variants from databases and strftime: a space for the T, and a zone such as +0100, +01 or UTC.
// A timestamp without a zone is an error.
func Parse(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err == nil || text == "" {
		return t, err
	}
	text = strings.ToUpper(strings.TrimSpace(text))
	for _, clock := range []string{"T15:04:05", " 15:04:05", "T15:04", " 15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " UTC"} {
			if variant, bad := time.Parse(time.DateOnly+clock+zone, text); bad == nil {
				return variant, nil
			}
		}
	}
	return t, err
}
