package broker

import (
	"context"
	"time"
)

// Event is one thing that happened to a queue, a host or the namespace. docs/reference/events.md lists every type and its fields.
type Event struct {
	ID    string // position in the namespace's event order; pass it as EventQuery.After
	Type  string // queue_disabled, host_lost, purged, …
	Queue string // "" if the event concerns no queue
	Time  time.Time
	// Fields holds the event's details as string, int64, []int64 or, for message properties, map[string]string. Unknown values are absent.
	Fields map[string]any
}

// EventQuery says which events are read. The zero value is all that are kept.
type EventQuery struct {
	After  string        // only events after this ID
	Since  time.Time     // only events at or after this time
	Within time.Duration // maximum age, by the server's clock; 0: any
	Queues []string      // only those of these queues, where "" is the namespace; none: of all
	Types  []string      // only those of these types; none: all
	Last   int           // only the newest Last stored events; 0: all
	Follow bool          // keep streaming new events until the context ends
}

// EventReader reads the events of all queues in one order.
type EventReader interface {
	// Events calls yield with each event that matches q, oldest first, until it returns false. About 10,000 are kept per queue. Resuming with After
	// set to the last ID neither skips nor repeats events. Deleting a queue emits an event and deletes the queue's earlier events.
	Events(ctx context.Context, q EventQuery, yield func(Event) bool) error
}
