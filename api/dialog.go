package api

import (
	"parley/broker"
)

// Endpoint is one side of a conversation.
type Endpoint struct {
	ConversationHandle  string `json:"conversation_handle"`
	ConversationID      string `json:"conversation_id"`
	ConversationGroupID string `json:"conversation_group_id"`
	State               string `json:"state"` // two letters
	StateDescription    string `json:"state_description"`
	Queue               string `json:"queue"`
	ServiceName         string `json:"service"`
	FarServiceName      string `json:"far_service"`
	FarHandle           string `json:"far_conversation_handle"`
	Contract            string `json:"contract"`
	IsInitiator         bool   `json:"is_initiator"`
	Priority            int    `json:"priority"`
	CreatedTime         Time   `json:"created_time"`
	ExpiresAt           Time   `json:"expires_at"`
	ClosedTime          Time   `json:"closed_time"`
	TimerDue            Time   `json:"timer_due"`
	TimerCron           string `json:"timer_cron"`
	NextSend            *int64 `json:"next_send"` // this and the next field are null once this side has ended
	NextReceive         *int64 `json:"next_receive"`
	Waiting             int64  `json:"waiting"`
	InTransmission      int64  `json:"transmission"`
	Skipped             int64  `json:"skipped"`          // messages from the far side that were purged, lost, or dead-lettered and not resubmitted
	UnansweredSince     Time   `json:"unanswered_since"` // null unless this side began the conversation, and has had no message since it sent one, or is a workflow that awaits one
}

// EndpointFilter selects endpoints. Its zero value selects all.
type EndpointFilter struct {
	Queue, State string
	Service      string // of either side
	Group        string // the name of its conversation group
	Unanswered   bool   // only those with UnansweredSince, which then is their age
}

// IsSearch reports whether the filter needs all endpoints to be read, and orders them by age.
func (f EndpointFilter) IsSearch() bool { return f.Service != "" || f.Group != "" || f.Unanswered }

// GroupName is the conversation group, or "" if that is only named after this conversation.
func (e Endpoint) GroupName() string {
	if e.ConversationGroupID == e.ConversationHandle {
		return ""
	}
	return e.ConversationGroupID
}

// DialogEnded is the result of ending a conversation.
type DialogEnded struct {
	ConversationHandle string `json:"conversation_handle"`
	Ended              bool   `json:"ended"`
	Warning            string `json:"service_warning,omitempty"` // that the service of a workflow will not compensate
}

// Timer is the timer of one side of a conversation.
type Timer struct {
	ConversationHandle string `json:"conversation_handle"`
	TimerDue           Time   `json:"timer_due"` // null: no timer
	TimerCron          string `json:"timer_cron"`
}

// Dialog is a conversation: the requested side, the far side, and the worst failure on either.
type Dialog struct {
	DialogSide
	FarSide   *DialogSide `json:"far_side"`       // null if unknown or removed
	Attempts  int         `json:"delivery_count"` // the highest count among waiting messages
	LastError string      `json:"last_error"`
	TraceID   string      `json:"trace_id"`
	Job       *JobRef     `json:"begun_by,omitempty"` // the workflow that began it

	Sides []broker.DialogSide `json:"-"`
}

// DialogSide is one side of a conversation with its pending messages.
type DialogSide struct {
	Endpoint
	QueueStatus  string           `json:"queue_status"`
	ParkedBy     []int64          `json:"parked_by"` // dead letters that block it (on_dead_letter: park)
	GroupState   []SessionState   `json:"group_state,omitempty"`
	Messages     []WaitingMessage `json:"waiting_messages"`
	Transmission Transmission     `json:"transmission_queue"`
}

// Transmission is what a side has sent that still waits in the transmission queue.
type Transmission struct {
	Waiting  int64            `json:"waiting"`
	Status   string           `json:"status"`
	NextTry  Time             `json:"next_try"`
	Messages []WaitingMessage `json:"waiting_messages"`
}

// WaitingMessage is a pending message of a conversation, without its body.
type WaitingMessage struct {
	SequenceNumber        int64  `json:"sequence_number"`
	MessageSequenceNumber int64  `json:"message_sequence_number"`
	MessageID             string `json:"message_id"`
	MessageType           string `json:"message_type"`
	Status                string `json:"status"`
	EnqueuedTime          Time   `json:"enqueued_time"`
	DeliveryCount         int    `json:"delivery_count"`
	RollbackCount         int    `json:"rollback_count"`
	LastError             string `json:"last_error"`
	TraceID               string `json:"trace_id"`
}
