package api

// Session is a session that has messages or state.
type Session struct {
	Session   string `json:"session_id"`
	Ready     int64  `json:"ready"`
	Locked    int64  `json:"locked"`
	Retrying  int64  `json:"retrying"`
	Deferred  int64  `json:"deferred"`
	Oldest    Time   `json:"oldest_enqueued_time"`
	StateKeys int    `json:"state_keys"`
}

// SessionState is one state value of a session or a conversation group.
type SessionState struct {
	Key         string  `json:"state_key"`
	Value       *string `json:"state_value,omitempty"` // absent when it is not UTF-8
	ValueBase64 []byte  `json:"state_value_base64"`
}

// SessionStateChanged is the result of setting or clearing session state.
type SessionStateChanged struct {
	Queue   string `json:"queue"`
	Session string `json:"session_id"`
	Outcome string `json:"outcome"` // set or cleared

	Advice string `json:"advice,omitempty"` // names the keys or the session that had no state to clear
}
