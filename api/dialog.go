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

// NewEndpoint converts e.
func NewEndpoint(e *broker.Endpoint) Endpoint {
	j := Endpoint{
		ConversationHandle: e.Handle, ConversationID: e.ConversationID, ConversationGroupID: e.Group, State: string(e.State),
		StateDescription: e.State.Description(), Queue: e.Queue, ServiceName: e.Service, FarServiceName: e.FarService,
		FarHandle: e.FarHandle, Contract: e.Contract, IsInitiator: e.Initiator, Priority: e.Priority,
		CreatedTime: Time(e.CreatedAt), ExpiresAt: Time(e.ExpiresAt), ClosedTime: Time(e.ClosedAt),
		TimerDue: Time(e.TimerDue), TimerCron: e.TimerCron,
		Waiting: e.Waiting, InTransmission: e.InTransmission, Skipped: e.Skipped, UnansweredSince: Time(e.UnansweredSince),
	}
	if !e.Ended() {
		j.NextSend, j.NextReceive = &e.NextSend, &e.NextReceive
	}
	return j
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

// NewTimer returns the timer of e.
func NewTimer(e *broker.Endpoint) Timer {
	return Timer{e.Handle, Time(e.TimerDue), e.TimerCron}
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

// NewDialog converts a conversation. The requested side comes first in sides.
func NewDialog(sides []broker.DialogSide) Dialog {
	j := Dialog{DialogSide: newDialogSide(&sides[0]), Sides: sides}
	if near := &sides[0]; near.JobID != "" {
		j.Job = &JobRef{Queue: near.JobQueue, ID: near.JobID, UID: near.JobUID}
	}
	if len(sides) > 1 {
		far := newDialogSide(&sides[1])
		j.FarSide = &far
	}
	for i := range sides {
		for _, list := range [][]broker.Message{sides[i].Messages, sides[i].Transit} {
			for k := range list {
				j.worst(&list[k])
			}
		}
	}
	for i := range sides {
		if j.TraceID == "" {
			j.TraceID = sides[i].TraceID
		}
	}
	return j
}

// worst records m's error and trace if it has failed more often than earlier messages.
func (j *Dialog) worst(m *broker.Message) {
	if j.TraceID == "" || m.DeliveryCount > j.Attempts {
		j.TraceID = TraceID(m)
	}
	if m.LastError != "" && (j.LastError == "" || m.DeliveryCount > j.Attempts) {
		j.LastError = m.LastError
	}
	j.Attempts = max(j.Attempts, m.DeliveryCount)
}

// newDialogSide converts s.
func newDialogSide(s *broker.DialogSide) DialogSide {
	return DialogSide{
		NewEndpoint(&s.Endpoint), string(s.QueueStatus), append([]int64{}, s.ParkedBy...), NewState(s.GroupState), newWaitingMessages(s.Messages),
		Transmission{s.InTransmission, s.TransmitStatus, Time(s.NextTry), newWaitingMessages(s.Transit)},
	}
}

// newWaitingMessages converts messages, without their bodies.
func newWaitingMessages(messages []broker.Message) []WaitingMessage {
	list := make([]WaitingMessage, 0, len(messages))
	for i := range messages {
		m := &messages[i]
		list = append(list, WaitingMessage{
			m.SequenceNumber, m.MessageSeq, m.MessageID, m.Type, string(m.Status), Time(m.EnqueuedAt), m.DeliveryCount, m.PoisonCount,
			m.LastError, TraceID(m),
		})
	}
	return list
}
