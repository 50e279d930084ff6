package queuecmd

import (
	"fmt"
	"time"

	"parley/broker"
)

// flowControlPairs are the lines of queue show for a rate limit, fairness with its largest keys, and compression.
func flowControlPairs(q *broker.QueueInfo) []any {
	pairs := []any{"compression", q.Compression}
	if l := q.RateLimit; l != (broker.RateLimit{}) {
		pairs = append(pairs, "rate limit", fmt.Sprintf("%v, burst %d", l.Rate, l.Burst))
	}
	if !q.NextToken.IsZero() {
		pairs = append(pairs, "throttled", fmt.Sprintf("ready messages wait for a token; the next comes in %v", max(q.NextToken.Sub(q.At).Round(time.Second/10), time.Second/10)))
	}
	f := q.Fairness
	if f.Key == "" {
		return pairs
	}
	text := "by " + f.Key
	if f.MaxConcurrency > 0 {
		text += fmt.Sprintf("; %d in flight per key", f.MaxConcurrency)
	}
	if f.Rate != (broker.Rate{}) {
		text += fmt.Sprintf("; %v per key, burst %d", f.Rate, f.Burst)
	}
	pairs = append(pairs, "fairness", text, "keys with a backlog", q.FairKeys)
	for _, k := range q.LargestKeys { // the key comes last: a long one would widen the labels of all lines
		name := fmt.Sprintf("%q", k.Key)
		if k.Key == "" {
			name = "messages without " + f.Key
		}
		pairs = append(pairs, fmt.Sprintf("  %d waiting", k.Waiting), fmt.Sprintf("%s, %d in flight", name, k.InFlight))
	}
	return pairs
}
