package api

import (
	"io"
	"time"

	"parley/broker"
)

// Outgoing is a message to send. Only Body is usually needed.
type Outgoing = broker.Outgoing

// Progress is told how many more items a long operation has finished. It may be nil.
type Progress func(n int)

// Add reports n more finished items.
func (p Progress) Add(n int) {
	if p != nil {
		p(n)
	}
}

// SendCopiesRequest sends one message many times.
type SendCopiesRequest struct {
	Queue    string
	Message  Outgoing
	Count    int
	Progress Progress
}

// NDJSONRequest sends one message for each line of Input, in the format of MessageInput.
type NDJSONRequest struct {
	Queue    string
	Input    io.Reader
	Name     string // of the input, for error messages
	Progress Progress
	// OnDialogMessage, if set, is called for each line that came from a dialog. Such a message is sent as a plain one.
	OnDialogMessage func()
}

// ReceiveRequest takes messages under a peek-lock. Session, NextSession, Conversation, Group and SequenceNumbers exclude each other.
type ReceiveRequest struct {
	Path            string        // a queue, subscription or dead-letter queue
	Max             int           // default 1
	OneGroup        bool          // take all Max messages from one session or conversation group
	OnePerGroup     bool          // take at most one message from each, also if the queue requires sessions
	Prefetch        int           // how many of Max would wait for a handler; if the receiver dies, the first expiry of these locks counts no attempt
	Process         string        // names a worker process, which then gets only a few suspects of a crash at a time
	Wait            time.Duration // for the first message; default no wait
	Lock            time.Duration // default the queue's lock_duration
	Session         string        // only this session
	NextSession     bool          // only the next session that has messages
	Conversation    string        // only the conversation with this handle
	Group           string        // only this conversation group
	SequenceNumbers []int64       // exactly these deferred messages, all or none. An empty list, like nil, takes any messages
}

// PeekRequest reads messages in sequence order, without locking them or counting a delivery.
type PeekRequest struct {
	Path         string
	From         int64  // first sequence number
	Max          int    // default DefaultPageSize
	Conversation string // only the conversation with this handle
	Condition    Condition
}

// DefaultPageSize applies to list requests whose Max is zero.
const DefaultPageSize = 100

// MessagePage is one page of messages.
type MessagePage struct {
	Messages []Message `json:"messages"`
	Next     int64     `json:"next"` // From of the next page; 0 after the last page
	Skipped  Skipped   `json:"skipped,omitzero"`
}

// EditRequest replaces a waiting message or a dead letter with a changed copy. Unset fields keep their values.
type EditRequest struct {
	Path             string
	SequenceNumber   int64
	Body             *[]byte
	Type             string // if set, it must match the current type
	SessionID        string // only for a message that has none
	Properties       map[string]string
	PropertyTypes    map[string]broker.PropertyType // of the Properties that are not text
	RemoveProperties []string
	Standard         map[string]string // by the names in broker.StandardNames; "" clears one
}

// DeadLetterMessageRequest moves a waiting message to its dead-letter queue.
type DeadLetterMessageRequest struct {
	Path                string
	SequenceNumber      int64
	Reason, Description string
	Changes             *PropertyChanges // nil for none
}

// PropertyChanges are the properties to set on a message, and those to remove.
type PropertyChanges struct {
	Properties       map[string]string
	PropertyTypes    map[string]broker.PropertyType // of the Properties that are not text
	RemoveProperties []string
}

// BeginDialogRequest names the two services of a new conversation.
type BeginDialogRequest = broker.Dialog

// DefaultGroupWait is how long a dialog operation usually waits for the lock on a conversation group.
const DefaultGroupWait = 5 * time.Second

// EndDialogRequest ends one side of a conversation.
type EndDialogRequest struct {
	Handle      string
	ErrorCode   int    // above 0 ends with an error
	Description string // required with ErrorCode
	Cleanup     bool   // drop this side without notifying the far side
	Wait        time.Duration

	KeepMessages bool // those that wait on this side become dead letters, and those that it has sent still reach the far queue
}

// TimerRequest sets the timer of one side of a conversation. Without After and Cron it cancels the timer.
type TimerRequest struct {
	Handle         string
	After          time.Duration
	Cron, TimeZone string
	Wait           time.Duration
	LockToken      string // of a message of the conversation's group, if the caller holds one
}

// MoveDialogRequest moves a conversation to another conversation group of the same service.
type MoveDialogRequest struct {
	Handle, Group string
	Wait          time.Duration
}

// EventQuery selects events.
type EventQuery = broker.EventQuery
