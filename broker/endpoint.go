package broker

import (
	"cmp"
	"time"
)

// State is the state of a conversation endpoint, as one of Service Broker's two-letter codes (ST-1).
type State string

// The states.
const (
	StateStartedOutbound      State = "SO" // begun, nothing sent
	StateConversing           State = "CO" // both sides may send
	StateDisconnectedInbound  State = "DI" // the far side ended; what is left can be received
	StateDisconnectedOutbound State = "DO" // this side ended, the far side has not
	StateError                State = "ER" // an Error arrived or was found; what is left can be received
	StateClosed               State = "CD" // both sides ended
)

var stateDescriptions = map[State]string{
	StateStartedOutbound: "STARTED_OUTBOUND", StateConversing: "CONVERSING", StateDisconnectedInbound: "DISCONNECTED_INBOUND",
	StateDisconnectedOutbound: "DISCONNECTED_OUTBOUND", StateError: "ERROR", StateClosed: "CLOSED",
}

// Description returns the documented long name of s, such as CONVERSING.
func (s State) Description() string { return cmp.Or(stateDescriptions[s], string(s)) }

// CanSend reports whether SEND is legal in s (SN-2).
func (s State) CanSend() bool { return s == StateStartedOutbound || s == StateConversing }

// Ended reports whether this side has ended the conversation, after which it is no longer counted.
func (e *Endpoint) Ended() bool {
	return e.State == StateDisconnectedOutbound || e.State == StateClosed
}

// Endpoint is one side of a conversation.
type Endpoint struct {
	Handle         string
	ConversationID string // shared by both sides (DG-4)
	Group          string // conversation group: its name, or a UUID; "" once this side has ended
	Queue          string
	Service        string
	FarService     string
	FarHandle      string
	Contract       string
	Initiator      bool
	State          State
	Priority       int
	CreatedAt      time.Time
	ExpiresAt      time.Time // zero: never
	ClosedAt       time.Time // zero unless CD
	TimerDue       time.Time // zero: no timer armed
	TimerCron      string    // "" unless the timer repeats
	NextSend       int64     // sequence number the next message sent from here gets
	NextReceive    int64     // sequence number expected next from the far side
	Waiting        int64     // messages of this conversation that wait or are in a unit of work here
	InTransmission int64     // messages sent from here that wait in the transmission queue

	Skipped         int64     // messages from the far side that were purged, lost, or dead-lettered and not resubmitted
	UnansweredSince time.Time // when a conversing initiator sent its first message after the last one that it got; zero if it has sent none
	TraceID         string    // of an open initiator's latest such message, or ""
}

// DialogSide is one side of a conversation with its pending incoming and outgoing messages.
type DialogSide struct {
	Endpoint
	QueueStatus    QueueStatus
	GroupState     GroupState
	ParkedBy       []int64   // sequence numbers of the dead letters that block its group here (on_dead_letter: park), ascending
	Messages       []Message // waiting or locked on this side's queue, in sequence number order
	Transit        []Message // that were sent from here and wait in the transmission queue, in order
	TransmitStatus string    // why transmission to the far service is blocked; "": not blocked, or not tried yet
	NextTry        time.Time // of that transmission; zero when nothing waits

	JobQueue, JobID, JobUID string // of the workflow that began the conversation; only on the side that was asked for
}

// Dialog holds the arguments of BEGIN DIALOG.
type Dialog struct {
	From, To string
	Contract string        // "": ContractDefault
	Group    string        // "": a fresh group; a UUID: join it, or create it with that id (DG-5)
	Lifetime time.Duration // 0 or Forever: none
}

// GroupState is the state that handlers keep for a group: key → value.
type GroupState map[string][]byte

// DefaultContract is the built-in contract: the built-in type, sent by either side (CT-6).
func DefaultContract() Contract {
	return Contract{Name: ContractDefault, Messages: map[string]Direction{TypeDefault: ByAny}}
}
