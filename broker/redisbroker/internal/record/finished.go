package record

import (
	"strings"
	"time"
)

// ParseFinished returns the start of an entry of jobs:finished, which jobevict.lua describes.
func ParseFinished(entry string) (ended time.Time, number string) {
	at, rest, _ := strings.Cut(entry, " ")
	number, _, _ = strings.Cut(rest, " ")
	return Time(at), number
}
