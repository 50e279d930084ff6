package record

import (
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Consumer names in a stream's pending list. Those that do not belong to a reader say where a message is waiting.
const (
	ConsumerGroup = "w"        // the group of every lane
	Backlog       = "backlog"  // in its group's backlog, or among the plain messages to be redelivered
	Retry         = "retry"    // it waits for the end of a backoff
	Deferred      = "deferred" // it was deferred
)

const (
	hostReader  = "r:"
	tokenReader = "p:"
)

// Waits reports whether a consumer name marks waiting messages rather than a reader.
func Waits(consumer string) bool {
	return consumer == Backlog || consumer == Retry || consumer == Deferred
}

// IsReader reports whether a consumer name belongs to a reader.
func IsReader(consumer string) bool {
	return strings.HasPrefix(consumer, hostReader) || IsToken(consumer)
}

// ProcessName names a process: r:<client>:<random>. The name must never be reused.
func ProcessName(client, random string) string { return hostReader + client + ":" + random }

// ReaderName is the n-th reader of a process.
func ReaderName(process string, n int64) string { return process + ":" + strconv.FormatInt(n, 10) }

// ProcessPrefix returns what the name of a host's reader has in common with all others of its process.
func ProcessPrefix(reader string) string { return reader[:strings.LastIndexByte(reader, ':')+1] }

// InboxSuffix ends the name of a reader with model.ReaderOptions.Inbox, for reap.lua.
const InboxSuffix = "i"

// ScreeningSuffix comes before it in the name of a reader that starts a suspect of a crash only once that is admitted.
const ScreeningSuffix = "s"

// ClientOf is the client in the name of a host's reader.
func ClientOf(reader string) string {
	name := strings.TrimPrefix(reader, hostReader)
	for range 2 {
		if i := strings.LastIndexByte(name, ':'); i >= 0 {
			name = name[:i]
		}
	}
	return name
}

// TokenReader returns the reader name that represents a lock token in Redis. Such a reader holds one message.
func TokenReader(token string) string { return tokenReader + token }

// IsToken reports whether a reader is a lock token.
func IsToken(reader string) bool { return strings.HasPrefix(reader, tokenReader) }

const (
	sessionGroup = "s:"
	dialogGroup  = "g:"
)

// SessionGroup is the name of the lock of a session.
func SessionGroup(id string) string { return sessionGroup + Escape(id) }

// OwnerOf is the owner in the header of a message outside a conversation: the name of its session's lock, or "" without a session.
func OwnerOf(sessionID string) string {
	if sessionID == "" {
		return ""
	}
	return SessionGroup(sessionID)
}

// DialogGroup is the name of the lock of a conversation group.
func DialogGroup(id string) string { return dialogGroup + Escape(model.GroupID(id)) }

// IsDialogGroup reports whether the name of a lock is that of a conversation group.
func IsDialogGroup(lock string) bool { return strings.HasPrefix(lock, dialogGroup) }

// SplitGroup reads the name of a lock: the id of a session, or that of a conversation group.
func SplitGroup(lock string) (session, group string) {
	if s, ok := strings.CutPrefix(lock, sessionGroup); ok {
		return Unescape(s), ""
	}
	return "", Unescape(strings.TrimPrefix(lock, dialogGroup))
}

// RestingName returns the name under which a message's backoff is stored: its group's lock name, or its reference for a plain message.
func RestingName(m *broker.Message) string {
	switch {
	case m.SessionID != "":
		return SessionGroup(m.SessionID)
	case m.Group != "":
		return DialogGroup(m.Group)
	}
	return m.Ref
}

// StatusOf returns the status of a pending message from the name of its consumer.
func StatusOf(consumer string) broker.Status {
	switch consumer {
	case Backlog:
		return broker.StatusReady
	case Retry:
		return broker.StatusRetrying
	case Deferred:
		return broker.StatusDeferred
	}
	return broker.StatusLocked
}
