// Package workernote has what hosts, clients and the HTTP API tell the broker about workers.
package workernote

import "time"

// Note is what one request says about an external worker on one queue.
type Note struct {
	Queue, Name, Client string
	Running             int           // negative if the worker does not say
	IsRunningStale      bool          // an earlier note's count stays
	IsPoll              bool          // a poll begins or has ended
	Wait                time.Duration // of a poll that begins
	Silence             time.Duration // for how long a healthy worker may send nothing, outside a poll
	HasLeft             bool
}
