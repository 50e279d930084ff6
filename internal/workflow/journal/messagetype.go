package journal

import (
	"cmp"
	"net/url"
	"strings"

	"parley/broker"
)

// typeKeyPrefix marks the job's message type, which chooses its function, among the signal keys of a start entry.
const typeKeyPrefix = "\x00type:"

// WithMessageType returns the name of a start entry.
func WithMessageType(messageType, signalKeys string) string {
	if messageType == "" || messageType == broker.TypeDefault {
		return signalKeys
	}
	return typeKeyPrefix + url.QueryEscape(messageType) + " " + signalKeys
}

// splitStart undoes WithMessageType.
func (j *Journal) splitStart() (messageType, signalKeys string) {
	if len(j.Entries) == 0 {
		return "", ""
	}
	rest, typed := strings.CutPrefix(j.Entries[0].Name, typeKeyPrefix)
	if !typed {
		return "", rest
	}
	escaped, signalKeys, _ := strings.Cut(rest, " ")
	messageType, _ = url.QueryUnescape(escaped) // WithMessageType wrote it
	return messageType, signalKeys
}

// RestoreType gives m the type with which the job began. A message lacks it if it replaces a lost one, or is made for a replay.
func (j *Journal) RestoreType(m *broker.Message) {
	if messageType, _ := j.splitStart(); messageType != "" && m.Type != messageType {
		m.Type = messageType
	}
}

// MessageType returns the message type with which the job began, or broker.TypeDefault.
func (j *Journal) MessageType() string {
	messageType, _ := j.splitStart()
	return cmp.Or(messageType, broker.TypeDefault)
}
