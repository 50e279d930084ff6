package api

// Resubmitted is the result for one dead letter of a resubmit.
type Resubmitted struct {
	SequenceNumber int64  `json:"sequence_number"` // 0: it has none, or that is not known
	MessageID      string `json:"message_id"`
	DeadLetter     int64  `json:"dead_letter_sequence_number"`
	Error          *Error `json:"error"` // why it was not resubmitted now; null: it was
}

// DeadLetterGroup counts dead letters with the same reason, plugin version, message type and error pattern.
type DeadLetterGroup struct {
	Group          string `json:"dead_letter_group"`
	Count          int64  `json:"dead_letters"`
	Reason         string `json:"reason"`
	Pattern        string `json:"error_pattern"` // # stands for numbers and ids
	MessageType    string `json:"message_type"`
	Digest         string `json:"sha256"` // of the plugin that had them last; "": none is known
	First          Time   `json:"first_dead_lettered_time"`
	Last           Time   `json:"last_dead_lettered_time"`
	SequenceNumber int64  `json:"sequence_number"` // the least among them
}

// ResubmitSummary is the result of a bulk resubmit.
type ResubmitSummary struct {
	Path    string `json:"path"`
	Letters int64  `json:"dead_letters"` // that were chosen
	Moved   int64  `json:"resubmitted"`
	Refused int64  `json:"refused"`
	DryRun  bool   `json:"dry_run,omitempty"` // nothing was resubmitted
}
