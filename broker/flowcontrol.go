package broker

import (
	"strconv"
	"time"
)

// Rate is Count messages in the period Per. The zero value is no limit.
type Rate struct {
	Count int
	Per   time.Duration // whole milliseconds
}

// RateLimit limits the deliveries of a queue, across all hosts and receivers. The zero value is no limit.
type RateLimit struct {
	Rate  Rate
	Burst int // deliveries that may start at once after an idle period
}

// Fairness serves the values of one message property, the keys, round robin. The zero value is off.
type Fairness struct {
	Key            string // name of the property
	MaxConcurrency int    `json:",omitempty"` // units of work of one key in flight; 0: no limit
	Rate           Rate   `json:",omitzero"`  // per key
	Burst          int    `json:",omitempty"` // per key, with Rate
}

// KeyBacklog counts the messages of one fairness key.
type KeyBacklog struct {
	Key               string
	Waiting, InFlight int64
}

// String returns r as model.ParseRate reads it, or "" for the zero value.
func (r Rate) String() string {
	if r == (Rate{}) {
		return ""
	}
	period := spanText(r.Per)
	switch r.Per {
	case time.Millisecond, time.Second, time.Minute, time.Hour:
		period = period[1:]
	}
	return strconv.Itoa(r.Count) + "/" + period
}

// DefaultBurst is the burst of a config file that states none: a tenth of a second's worth, at least 1. It is 0 for no limit.
func (r Rate) DefaultBurst() int {
	if r.Per <= 0 {
		return 0
	}
	return max(1, int(int64(r.Count)*int64(100*time.Millisecond)/int64(r.Per)))
}

func (q *QueueSettings) flowWords() []Setting {
	count := func(n int) string {
		if n == 0 {
			return ""
		}
		return strconv.Itoa(n)
	}
	return []Setting{
		{"rate_limit.rate", q.RateLimit.Rate.String()},
		{"rate_limit.burst", count(q.RateLimit.Burst)},
		{"fairness.key", q.Fairness.Key},
		{"fairness.max_concurrency", count(q.Fairness.MaxConcurrency)},
		{"fairness.rate", q.Fairness.Rate.String()},
		{"fairness.burst", count(q.Fairness.Burst)},
		{"compression", q.Compression},
	}
}
