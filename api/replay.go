package api

// Replay is the result of running a dead letter, a job or a test message through a plugin version.
type Replay struct {
	Digest      string            `json:"sha256"`
	Outcome     string            `json:"outcome"`
	LastError   string            `json:"last_error"`
	Reason      string            `json:"reason"`
	Description string            `json:"description"`
	Staged      []any             `json:"staged"`      // effects, with the keys of docs/reference/plugin-tests.md
	State       map[string][]byte `json:"state_after"` // by key, in base64
	Logs        []string          `json:"logs,omitempty"`

	StoppedCall *StoppedCall `json:"stopped_call,omitempty"`

	Status      string   `json:"status,omitempty"` // of a job, as are the next three
	Result      string   `json:"result,omitempty"`
	Differences []string `json:"differs_in,omitempty"`   // from what the job did
	NotRecorded []string `json:"not_recorded,omitempty"` // what the replay therefore lacks

	ResultBase64 []byte `json:"result_base64,omitempty"` // a result that is not UTF-8

	WaitsFor string     `json:"waits_for,omitempty"`  // of a test run's workflow
	Calls    []SentCall `json:"sent_calls,omitempty"` // of a test run with live HTTP
}

// SentCall is an HTTP call that a test run has made.
type SentCall struct {
	Method string `json:"method"`
	Host   string `json:"host"`
	Status int    `json:"status_code"`          // 0 without a response
	Error  string `json:"error_type,omitempty"` // why there is none, such as timeout
}

// TryRequest runs a message through a stored version of a plugin, and commits nothing.
type TryRequest struct {
	Plugin   string
	Version  string // a prefix of its SHA-256; "": the version on trial, or else the running one
	Message  Outgoing
	State    map[string]string // of the message's session or job
	LiveHTTP bool              // send the handler's calls, instead of stopping it at the first
}

// StoppedCall is the call at which a replay stopped.
type StoppedCall struct {
	Method string `json:"method"`
	URL    string `json:"url"`
	Body   string `json:"body"`
}
