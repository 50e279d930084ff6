package record

import (
	"strconv"
	"time"
)

// jobProperty holds the uid of a message's job. The script that starts the job writes it.
const jobProperty = "parley.job"

// WithJobOptions appends what start_job of lazy/jobstart.lua takes from a sender to the rest of a header. The uid must follow.
func WithJobOptions(rest string, debounce time.Duration, owner string) string {
	if debounce == 0 && owner == "" {
		return rest
	}
	if rest[len(rest)-1] != '|' {
		rest += "&"
	}
	ms := (debounce + time.Millisecond - 1).Milliseconds()
	return rest + "parley.start=" + strconv.FormatInt(ms, 10) + ":" + Escape(owner)
}
