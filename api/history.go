package api

import "time"

// HistoryRequest asks for recent traffic.
type HistoryRequest struct {
	Span   time.Duration // how far back, at most a day; the finest resolution that covers it is used
	Queues []string      // the queues to return beside the namespace's total
}
