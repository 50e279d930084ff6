package cli

import "parley/broker"

// blockedPairs are the lines of `queue show` and `topic show` about blocked maintenance.
func blockedPairs(q *broker.QueueInfo) []any {
	var pairs []any
	for _, t := range q.Blocked {
		pairs = append(pairs, "blocked", t.Task+", since "+cell(t.Since)+": "+t.Reason)
	}
	return pairs
}
