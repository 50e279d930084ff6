package broker

import "time"

// Step is one event in a message's history, as parley trace shows it. Attempts that did not commit are always recorded, and so are all later
// attempts at their messages; other attempts and sends only if their trace is sampled.
type Step struct {
	Kind      string    `json:"kind"`
	At        time.Time `json:"at"`    // when it ended, by the recording process's clock
	Queue     string    `json:"queue"` // path of the entity
	MessageID string    `json:"id"`    // "" for a batch send
	Number    int64     `json:"number,omitempty"`
	Attempt   int       `json:"attempt,omitempty"` // from 1
	Outcome   string    `json:"outcome,omitempty"` // of an attempt, as the attribute parley.outcome has it, or deferred
	Reason    string    `json:"reason,omitempty"`  // why it did not commit
	Text      string    `json:"text,omitempty"`    // the beginning of the error
	Plugin    string    `json:"plugin,omitempty"`
	Reader    string    `json:"reader,omitempty"`

	Took   time.Duration `json:"took,omitempty"`   // duration; 0 if that is not known
	Waited time.Duration `json:"waited,omitempty"` // in the queue, before an attempt; 0 if that is not known

	Loading   time.Duration `json:"loading,omitempty"`    // the part of Waited in which the host was loading the plugin
	SinceLoad time.Duration `json:"since_load,omitempty"` // from the end of that to the start of the attempt

	Batch []BatchedMessage `json:"batch,omitempty"` // the other messages of the attempt

	Hops        string `json:"hops,omitempty"`        // how often the message had been forwarded, as model.PropertyHops has it
	Resubmitted int64  `json:"resubmitted,omitempty"` // the number that it had as a dead letter

	TraceID string     `json:"trace,omitempty"` // of its span; "" if it was not traced
	SpanID  string     `json:"span,omitempty"`
	Origin  string     `json:"origin,omitempty"` // the sender's trace id
	Sender  string     `json:"sender,omitempty"` // the sender's span id
	Sent    []SentStep `json:"sent,omitempty"`   // what a handler sent with its commit, and the conversations that it ended or set the timer of

	JobUID       string `json:"job,omitempty"` // tells apart the jobs that have had the id
	MessageType  string `json:"type,omitempty"`
	WorkflowStep string `json:"step,omitempty"` // what an attempt at a workflow did, such as "undo refund"
	ErrorCode    int    `json:"code,omitempty"` // of a message that is a dialog's Error

	Conversation string `json:"conversation,omitempty"` // the handle on which an attempt's message came, or a send went
	Service      string `json:"service,omitempty"`      // that such a send went to
}

// BatchedMessage has the fields in which the messages of one attempt differ. They are as in Step.
type BatchedMessage struct {
	MessageID   string `json:"id"`
	Number      int64  `json:"number"`
	Resubmitted int64  `json:"resubmitted,omitempty"`
	Origin      string `json:"origin,omitempty"`
	Sender      string `json:"sender,omitempty"`

	Waited time.Duration `json:"waited,omitempty"` // 0: that of the step

	// These replace the step's if Outcome is set, as it is when a commit dead-letters, retries or defers any message of the batch.
	Outcome string `json:"outcome,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Text    string `json:"text,omitempty"`
}

// SentStep is a message that a handler sent, or caused.
type SentStep struct {
	Kind    string `json:"kind,omitempty"` // model.StepEnd or model.StepTimer; "" of a message that it sent
	To      string `json:"to"`             // a queue, a topic or a conversation handle
	SpanID  string `json:"span"`
	Service string `json:"service,omitempty"` // the far one of a conversation, if it is known

	MessageType string `json:"type,omitempty"`
	ErrorCode   int    `json:"code,omitempty"` // of an END WITH ERROR
}
