package broker

import (
	"context"
	"time"
)

// HistoryInterval is how often the traffic of a namespace is sampled.
const HistoryInterval = 15 * time.Second

// HistoryResolution is one of the resolutions at which traffic history is kept.
type HistoryResolution struct {
	Step   time.Duration // the length of a point
	Points int           // how many points are kept
}

// HistoryResolutions returns the resolutions, finest first: 15 minutes, an hour and a day.
func HistoryResolutions() []HistoryResolution {
	return []HistoryResolution{{HistoryInterval, 60}, {time.Minute, 60}, {15 * time.Minute, 96}}
}

// Traffic is what happened on a queue during one point of its history.
type Traffic struct {
	Enqueued     int64 // messages; a scheduled one counts when it is accepted and again when it is due
	Committed    int64 // messages that hosts and external consumers committed
	Failed       int64 // messages that were rolled back, retried or dead-lettered
	DeadLettered int64 // messages that entered the DLQ or the transfer DLQ
	Backlog      int64 // the highest sampled number of ready, locked and retrying messages
}

// TrafficHistory is the traffic of some queues over time. Every slice has one element per point, oldest first.
type TrafficHistory struct {
	Start   time.Time // of the first point, by the broker's clock
	Step    time.Duration
	Sampled []time.Duration      // how much of each point the samples cover; 0 where nobody was recording
	Total   []Traffic            // of all queues of the namespace, without topics
	Queues  map[string][]Traffic // of the requested queues; one without any traffic is absent
}

// History keeps a bounded history of the traffic of each queue. It samples counters that exist anyway, so it adds no cost per message.
type History interface {
	// RecordHistory takes the sample of the current HistoryInterval, unless a client already has. Any number of clients may call it. Call it
	// about once a second: between samples it makes no call to the store.
	RecordHistory(ctx context.Context) error
	// ReadHistory returns the latest r.Points points at r.Step, which must be a step of HistoryResolutions (ErrInvalid). Unknown queues have
	// no traffic, and a queue that was deleted and created again starts without any.
	ReadHistory(ctx context.Context, r HistoryResolution, queues ...string) (TrafficHistory, error)
}
