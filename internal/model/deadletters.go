package model

import (
	"encoding/json"
	"slices"
	"time"

	"parley/broker"
)

// ResubmitOptions selects the dead letters to resubmit and limits the rate.
type ResubmitOptions struct {
	Wanted func(*broker.Message) bool // as in DeadLetterWalk; it must select the same messages when a job is resumed
	Rate   float64                    // maximum per second; 0: unlimited
}

// DeadLetterWalk selects the dead letters of a walk, and how much of each is read. The zero value selects all, without bodies.
type DeadLetterWalk struct {
	From   int64                      // sequence number to begin with
	Last   int64                      // last arrival included, as in PurgePlan.Last; 0: include new arrivals
	Wanted func(*broker.Message) bool // filter; it sees no body, only its size in Message.Omitted; nil: all
	Most   int                        // maximum number to visit; 0: all
	Bodies bool                       // include bodies, as List does

	Numbering string // as in PurgePlan; checked by Discard
}

// Names of the properties by which handlers read why a message is a dead letter. No sender can write them, and a resubmit removes them.
const (
	PropertyDeadLetterSource      = "parley.dead_letter_source"      // queue in which it was dead-lettered
	PropertyDeadLetterReason      = "parley.dead_letter_reason"      // "" when none was given
	PropertyDeadLetterDescription = "parley.dead_letter_description" // "" when none was given
	PropertyDeadLetterTime        = "parley.dead_letter_time"        // RFC 3339, in UTC
	PropertyLastError             = "parley.last_error"              // of the last failed attempt; "" when there was none
	PropertyAttempts              = "parley.attempts"                // JSON, a list of objects with the fields of Attempt; [] when there are none
)

// DeadLetterProperty returns a dead-letter property such as PropertyDeadLetterReason. ok is false for any other name, or if m
// is not a dead letter.
func DeadLetterProperty(m *broker.Message, name string) (value string, ok bool) {
	d := m.Dead
	if d == nil {
		return "", false
	}
	switch name {
	case PropertyDeadLetterSource:
		return d.Source, true
	case PropertyDeadLetterReason:
		return d.Reason, true
	case PropertyDeadLetterDescription:
		return d.Description, true
	case PropertyDeadLetterTime:
		return d.At.UTC().Format(time.RFC3339Nano), true
	case PropertyLastError:
		return d.LastError, true
	case PropertyAttempts:
		text, err := json.Marshal(append([]broker.Attempt{}, d.Attempts...))
		return string(text), err == nil
	}
	return "", false
}

// systemReasons are all reasons that the system gives.
var systemReasons = []string{
	ReasonHandlerError, ReasonTrap, ReasonStackOverflow, ReasonDeadlineExceeded, ReasonFuelExhausted, ReasonMemoryLimit, ReasonOutputLimit,
	ReasonEffectLimit, ReasonHostCallLimit, ReasonCapabilityDenied, ReasonHostCrash, ReasonLeaseLost, ReasonMaxDeliveryCount, ReasonTTLExpired,
	ReasonMalformedEnvelope, ReasonEffectsRefused, ReasonForwardNotFound, ReasonForwardDisabled, ReasonForwardQuota, ReasonHops, ReasonEdited,
	ReasonBeingEdited, ReasonNoSession, ReasonNoSubscription, ReasonRemoteUnavailable, ReasonNoConversation, ReasonCorruptBody,
	ReasonJobNotFound, ReasonJobEnded, ReasonWorkflowFailed, ReasonFatalError, ReasonJournalMismatch, ReasonJournalLimit, ReasonOutsideStep,
	ReasonReceiptLost, ReasonInvalidWorkflow, ReasonInvalidResult, ReasonRetried, ReasonUnreadMessages, ReasonJobBeingCancelled,
}

// SystemReason reports whether reason is a built-in reason for failed attempts or dead letters. Any other comes from a handler or
// receiver, so their number is unbounded.
func SystemReason(reason string) bool { return slices.Contains(systemReasons, reason) }
