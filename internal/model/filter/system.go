package filter

import "strings"

// System is a property that the broker knows, written sys.NAME in a filter. One that a message does not have is null.
type System uint8

// The system properties (RU-15). They are strings unless noted otherwise.
const (
	ContentType   System = iota
	CorrelationID        // sys.CorrelationId
	Subject              // sys.Label or sys.Subject
	MessageID            // sys.MessageId
	PartitionKey
	ReplyTo
	ReplyToSessionID        // sys.ReplyToSessionId
	ScheduledEnqueueTimeUTC // sys.ScheduledEnqueueTimeUtc, a time
	SessionID               // sys.SessionId
	TimeToLive              // a duration
	To
	ViaPartitionKey
	EnqueuedTimeUTC        // sys.EnqueuedTimeUtc, a time
	SequenceNumber         // an integer
	EnqueuedSequenceNumber // an integer
	ExpiresAtUTC           // sys.ExpiresAtUtc, a time
	DeliveryCount          // an integer
	DeadLetterSource
	Size  // an integer, in bytes
	State // Active, Deferred or Scheduled
	systems
)

// noSystem stands for a name that no system property has.
const noSystem = systems

// lastSettable is the last one that an action may set or remove.
const lastSettable = ViaPartitionKey

var systemNames = [systems]string{
	"ContentType", "CorrelationId", "Label", "MessageId", "PartitionKey", "ReplyTo", "ReplyToSessionId", "ScheduledEnqueueTimeUtc", "SessionId", "TimeToLive", "To",
	"ViaPartitionKey", "EnqueuedTimeUtc", "SequenceNumber", "EnqueuedSequenceNumber", "ExpiresAtUtc", "DeliveryCount", "DeadLetterSource", "Size", "State",
}

// String returns the name that follows "sys." in a filter.
func (s System) String() string { return systemNames[s] }

// kind is the type of its values.
func (s System) kind() Kind {
	switch s {
	case ScheduledEnqueueTimeUTC, EnqueuedTimeUTC, ExpiresAtUTC:
		return KindTime
	case TimeToLive:
		return KindDuration
	case SequenceNumber, EnqueuedSequenceNumber, DeliveryCount, Size:
		return KindInt
	}
	return KindString
}

// systemOf finds a system property by name, case-insensitively; noSystem when there is none.
func systemOf(name string) System {
	if strings.EqualFold(name, "Subject") {
		return Subject
	}
	for s, known := range systemNames {
		if strings.EqualFold(name, known) {
			return System(s)
		}
	}
	return noSystem
}
