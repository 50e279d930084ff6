package broker

import (
	"strings"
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

// Description returns the documented long name of s, such as CONVERSING.
func (s State) Description() string {
	switch s {
	case StateStartedOutbound:
		return "STARTED_OUTBOUND"
	case StateConversing:
		return "CONVERSING"
	case StateDisconnectedInbound:
		return "DISCONNECTED_INBOUND"
	case StateDisconnectedOutbound:
		return "DISCONNECTED_OUTBOUND"
	case StateError:
		return "ERROR"
	case StateClosed:
		return "CLOSED"
	}
	return string(s)
}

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

// UnansweredRequest is an initiator that awaits a reply, although its target has consumed every message and has no timer.
type UnansweredRequest struct {
	Initiator   Endpoint
	FarQueue    string
	SharedGroup string // the target's group, if that has other conversations: one of them may still lead to the reply
}

// ConversationID returns the id that both sides of a conversation share, given the handle of either. It is "" if that is no handle.
func ConversationID(handle string) string {
	if len(handle) != 36 {
		return ""
	}
	return "00000000" + handle[8:14] + "4" + handle[15:] // without the queue's number, and with the initiator's role
}

// GroupID returns the id of the conversation group with that name. A UUID names the same group in either case.
func GroupID(name string) string {
	if len(name) == uuidLength && isUUID(name) {
		return strings.ToLower(name)
	}
	return name
}
