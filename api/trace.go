package api

import "time"

// TraceRequest asks what became of a message.
type TraceRequest struct {
	ID string // a message id or a trace id

	// Queue and SequenceNumber optionally say where the message is, which saves a search of all queues.
	Queue          string
	SequenceNumber int64
}

// TraceStep is one row of a message's trace. Its parent is the last row before it with a smaller Depth.
type TraceStep struct {
	Depth    int    `json:"depth"`
	Step     string `json:"step"` // send, end, timer, attempt, forward, resubmit or message; or span, http or sql, below an attempt
	Time     Time   `json:"time"`
	Queue    string `json:"queue"`
	ID       string `json:"message_id"`
	Number   int64  `json:"sequence_number"`
	Delivery int    `json:"delivery_count"`
	Outcome  string `json:"outcome"` // of an attempt; of a message that is no longer stored, how it ended: committed, a job's status, unrouted or unknown
	Status   string `json:"status"`  // of a message that is still stored, or of its job
	Text     string `json:"text"`
	Plugin   string `json:"plugin"`
	TraceID  string `json:"trace_id"`
	Command  string `json:"command"`

	ConversationHandle string `json:"conversation_handle,omitempty"`
	JobUID             string `json:"job_uid,omitempty"` // of a job's message; it tells apart the jobs that have had the id

	MessageType string  `json:"message_type,omitempty"` // of a message, an attempt or a handler's send; absent for DEFAULT
	ErrorCode   int     `json:"error_code,omitempty"`   // of a dialog's Error, or of the END that sent it
	Wait        float64 `json:"wait_seconds,omitempty"` // of an attempt: how long its message had been deliverable
	LoadWait

	Failure *PluginFailure `json:"failure,omitempty"` // of a failed attempt whose output is still kept
	Span    *AttemptSpan   `json:"span,omitempty"`    // of a row below an attempt

	// Attributes are those that the handler set on an attempt. The pointer is part of the wire form of --remote.
	Attributes *map[string]string `json:"attributes,omitempty"`

	Summary  string        `json:"-"` // such as "sent to orders"
	Duration time.Duration `json:"-"` // how long before Time it began; 0 if unknown
}
