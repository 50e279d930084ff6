package queuecmd

import (
	"parley/broker"
	"parley/cmd/internal/cli/term"
)

// BlockedPairs are the lines of `queue show` and `topic show` about blocked maintenance.
func BlockedPairs(q *broker.QueueInfo) []any {
	var pairs []any
	for _, t := range q.Blocked {
		pairs = append(pairs, "blocked", t.Task+", since "+term.Cell(t.Since)+": "+t.Reason)
	}
	return pairs
}
