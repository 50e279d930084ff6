package api

// Receipt confirms that a message is stored.
type Receipt struct {
	SequenceNumber int64  `json:"sequence_number"`
	MessageID      string `json:"message_id"`
	Duplicate      bool   `json:"duplicate,omitempty"`            // dropped by duplicate detection
	Unrouted       bool   `json:"unrouted,omitempty"`             // dropped by a topic, because no subscription selected it
	Count          int    `json:"count,omitempty"`                // with --count above 1: how many were sent
	Last           int64  `json:"last_sequence_number,omitempty"` // with --count above 1: the last sequence number
}

// Settled is the result of settling a message or renewing its lock.
type Settled struct {
	LockToken   string `json:"lock_token"`
	Outcome     string `json:"outcome"` // completed, abandoned, postponed, deferred, dead_lettered, queue_disabled or renewed
	LockedUntil Time   `json:"locked_until"`
}

// MessageRemoved is the result of dead-lettering, deleting or cancelling one message.
type MessageRemoved struct {
	Path           string `json:"path"`
	SequenceNumber int64  `json:"sequence_number"`
	Outcome        string `json:"outcome"` // dead_lettered, deleted or cancelled
}

// Edited is the result of editing a message or dead letter.
type Edited struct {
	Path              string `json:"path"`
	SequenceNumber    int64  `json:"sequence_number"`     // of the original
	NewSequenceNumber int64  `json:"new_sequence_number"` // of the replacement
	MessageID         string `json:"message_id"`          // of the replacement
}

// BatchReceipt summarizes a stream of sends.
type BatchReceipt struct {
	Queue      string `json:"queue"`
	Count      int    `json:"count"`
	Duplicates int    `json:"duplicates"`         // dropped by duplicate detection
	Unrouted   int    `json:"unrouted,omitempty"` // dropped by a topic, because no subscription selected them
	First      int64  `json:"sequence_number"`
	Last       int64  `json:"last_sequence_number"`

	Lines int `json:"-"` // every line up to this one was accepted
}
