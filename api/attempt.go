package api

// AttemptTrace is what a handler did in one attempt. Hosts keep it without a collector.
type AttemptTrace struct {
	MessageType  string            `json:"message_type,omitempty"`
	WorkflowStep string            `json:"workflow_step,omitempty"`     // such as "step charge"
	Duration     float64           `json:"duration_seconds,omitempty"`  // up to the time of its record
	Wait         float64           `json:"wait_seconds,omitempty"`      // in the queue, before that
	Attributes   map[string]string `json:"attributes,omitempty"`        // that the handler set on the attempt's own span
	Spans        []AttemptSpan     `json:"spans,omitempty"`             // parents before their children, and otherwise in the order of their start
	OmittedSpans int               `json:"omitted_spans,omitempty"`     // short ones, beyond what is kept of an attempt
	Dropped      int               `json:"dropped_telemetry,omitempty"` // spans, attributes and measurements of the handler that were invalid or beyond a limit
	LoadWait
}

// LoadWait is the part of an attempt's wait in which its host was loading the plugin.
type LoadWait struct {
	Loading   float64 `json:"load_seconds,omitempty"`
	SinceLoad float64 `json:"since_load_seconds,omitempty"` // from the end of the load to the start of the attempt
}

// AttemptSpan is an HTTP call, an SQL statement or a handler's own span. Its parent is the last one before it with a smaller Depth.
type AttemptSpan struct {
	Kind       string            `json:"span_kind" enum:"span,http,sql"`
	Name       string            `json:"span_name"`
	Depth      int               `json:"depth"`
	Offset     float64           `json:"offset_seconds"` // from the attempt's start
	Duration   float64           `json:"duration_seconds"`
	Error      string            `json:"last_error,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
	HTTPStatus int               `json:"http_status,omitempty"` // of a call that got a response
}

// AttemptsRequest selects recent attempts. An empty condition selects all.
type AttemptsRequest struct {
	Queue       string
	MessageType string
	Attribute   string // NAME=VALUE, or only a name, of the attempt or one of its spans
	Only        string // AttemptsFailed or AttemptsSlow
	Grouped     bool   // of the attempts on a queue that have the same error, or that have committed a retry, return only the newest
}

// The values of AttemptsRequest.Only.
const (
	AttemptsFailed = "failed"
	AttemptsSlow   = "slow"
)

// RecentAttempt is an attempt that failed, was slow, or was sampled.
type RecentAttempt struct {
	Time   Time   `json:"time"` // of its end
	Plugin string `json:"plugin"`
	AttemptRef
	AttemptTrace
	Reason string `json:"reason,omitempty"` // why it failed; "" if it did not
	Text   string `json:"text,omitempty"`
	Slow   bool   `json:"is_slow,omitempty"`

	Repeats int `json:"-"` // with AttemptsRequest.Grouped: how many older ones like it were found
}

// RecentAttempts are the newest that match a request.
type RecentAttempts struct {
	Attempts   []RecentAttempt
	Incomplete bool // older ones may match too
}
