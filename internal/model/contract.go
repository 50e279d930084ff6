package model

import (
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"parley/broker"
)

// CheckContract returns ErrContractEmpty when no type may be sent by the initiator (CT-2), or ErrInvalid for an unknown
// direction or a type of the system (CT-9).
func CheckContract(c broker.Contract) error {
	usable := false
	for typ, d := range c.Messages {
		if SystemType(typ) {
			return broker.ErrInvalid.With("contract %q: the message type %q belongs to the system, which alone sends it; take it out of the contract", c.Name, typ)
		}
		switch d {
		case broker.ByInitiator, broker.ByAny:
			usable = true
		case broker.ByTarget:
		default:
			return broker.ErrInvalid.With("contract %q, message type %q: sent by %q; use initiator, target or any", c.Name, typ, d)
		}
	}
	if !usable {
		return broker.ErrContractEmpty.With("contract %q", c.Name)
	}
	return nil
}

// CheckDirection is the sender's side check of a SEND (CT-7): nil, ErrTypeNotInContract, ErrTargetOnly or ErrInitiatorOnly.
func CheckDirection(c broker.Contract, initiator bool, typ string) error {
	d, ok := c.Messages[typ]
	switch {
	case !ok:
		return broker.ErrTypeNotInContract.With("contract %q has no type %q", c.Name, typ).WithHint(": parley contract show tells those it has")
	case initiator && d == broker.ByTarget:
		return broker.ErrTargetOnly.With("type %q, contract %q", typ, c.Name)
	case !initiator && d == broker.ByInitiator:
		return broker.ErrInitiatorOnly.With("type %q, contract %q", typ, c.Name)
	}
	return nil
}

// MaxLifetime is the greatest lifetime of a dialog that has one (DG-10).
const MaxLifetime = math.MaxInt32 * time.Second

// CheckLifetime returns ErrLifetime for a lifetime that is negative, below one second, or above MaxLifetime and not Forever.
func CheckLifetime(d time.Duration) error {
	if d == 0 || d == Forever || (d >= time.Second && d <= MaxLifetime) {
		return nil
	}
	return broker.ErrLifetime.With("%v; use 1s to 2147483647s, or forever", d)
}

// MaxErrorText is the greatest length of an END WITH ERROR description, in characters (EC-1).
const MaxErrorText = 3000

// CheckEnding returns nil, ErrErrorCode, ErrErrorText or ErrErrorTextLong (EC-1).
func CheckEnding(e Ending) error {
	switch {
	case e.Code == 0 && e.Text == "":
		return nil
	case e.Code <= 0 || e.Code > math.MaxInt32:
		return broker.ErrErrorCode.With("%d; use 1 to %d", e.Code, math.MaxInt32)
	case e.Text == "":
		return broker.ErrErrorText
	case utf8.RuneCountInString(e.Text) > MaxErrorText:
		return broker.ErrErrorTextLong.With("%d characters", utf8.RuneCountInString(e.Text))
	}
	return nil
}

// UnansweredRequest is an initiator that awaits a reply, although its target has consumed every message and has no timer.
type UnansweredRequest struct {
	Initiator   broker.Endpoint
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
