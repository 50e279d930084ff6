package api

// Replay is the result of running a dead letter through a plugin version.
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
}

// StoppedCall is the call at which a replay stopped.
type StoppedCall struct {
	Method string `json:"method"`
	URL    string `json:"url"`
	Body   string `json:"body"`
}
