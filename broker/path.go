package broker

import "strings"

const (
	segDeadLetter    = "$DeadLetterQueue"
	segTransfer      = "$Transfer"
	segSubscriptions = "Subscriptions"
)

// SubQueue names a sub-queue of an entity.
type SubQueue uint8

// The sub-queues every queue and subscription has (EN-1).
const (
	SubNone       SubQueue = iota // the entity itself
	SubDeadLetter                 // its dead-letter queue
	SubTransfer                   // its transfer dead-letter queue
)

// Path is an entity path, split.
type Path struct {
	Entity string // the queue, or topic/Subscriptions/name
	Sub    SubQueue
}

// ParsePath splits a path. Reserved segments match case-insensitively (EN-2); the transfer form is tried first, since it ends like
// the dead-letter form.
func ParsePath(path string) Path {
	rest, ok := cutFold(path, "/"+segDeadLetter)
	if !ok {
		return Path{Entity: EntityName(path)}
	}
	if e, ok := cutFold(rest, "/"+segTransfer); ok {
		return Path{Entity: EntityName(e), Sub: SubTransfer}
	}
	return Path{Entity: EntityName(rest), Sub: SubDeadLetter}
}

// EntityName returns the canonical name of a queue, topic or subscription: topic/subscriptions/name becomes topic/Subscriptions/name.
func EntityName(name string) string {
	if topic, sub, ok := SplitSubscription(name); ok {
		return FormatSubscriptionPath(topic, sub)
	}
	return name
}

// SplitSubscription returns the topic and the name of a subscription, whose path is topic/Subscriptions/name with the middle in any case; ok is false
// for the name of anything else.
func SplitSubscription(path string) (topic, name string, ok bool) {
	last := strings.LastIndexByte(path, '/')
	if last < len(segSubscriptions) {
		return "", "", false
	}
	topic, ok = cutFold(path[:last], "/"+segSubscriptions)
	if !ok || topic == "" {
		return "", "", false
	}
	return topic, path[last+1:], true
}

// String returns the path in its printed form.
func (p Path) String() string {
	switch p.Sub {
	case SubDeadLetter:
		return FormatDeadLetterPath(p.Entity)
	case SubTransfer:
		return FormatTransferDeadLetterPath(p.Entity)
	}
	return p.Entity
}

// FormatDeadLetterPath returns the path of the dead-letter queue of an entity: queue/$DeadLetterQueue.
func FormatDeadLetterPath(entity string) string { return entity + "/" + segDeadLetter }

// FormatTransferDeadLetterPath returns the path of the transfer dead-letter queue of an entity:
// queue/$Transfer/$DeadLetterQueue.
func FormatTransferDeadLetterPath(entity string) string {
	return entity + "/" + segTransfer + "/" + segDeadLetter
}

// FormatSubscriptionPath returns the path of a subscription: topic/Subscriptions/name.
func FormatSubscriptionPath(topic, subscription string) string {
	return topic + "/" + segSubscriptions + "/" + subscription
}

func cutFold(s, suffix string) (string, bool) {
	if n := len(s) - len(suffix); n >= 0 && strings.EqualFold(s[n:], suffix) {
		return s[:n], true
	}
	return s, false
}

// IsReservedSegment reports whether a part of a path between slashes names a sub-queue or subscriptions, and so is no part of a queue's name.
func IsReservedSegment(seg string) bool {
	return strings.EqualFold(seg, segDeadLetter) || strings.EqualFold(seg, segTransfer) || strings.EqualFold(seg, segSubscriptions)
}
