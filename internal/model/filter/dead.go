package filter

import (
	"cmp"
	"encoding/json"
	"strconv"

	"parley/broker"
	"parley/internal/model"
)

// Names of the extra user properties that rules see on a dead letter (DL-4).
const (
	DeadLetterReason           = "DeadLetterReason"
	DeadLetterErrorDescription = "DeadLetterErrorDescription"
	DeadLetterLastError        = "DeadLetterLastError"    // this and the following are Parley extensions
	DeadLetterAttempts         = "DeadLetterAttempts"     // its history, as the JSON that handlers read
	DeadLetterPluginDigest     = "DeadLetterPluginDigest" // of the last attempt that has one
	DeadLetterTraceID          = "DeadLetterTraceId"      // of the last attempt that has one
	ResubmitCount              = "ResubmitCount"
)

// setDead sets the properties that say why the message was dead-lettered.
func (m *Message) setDead(d *broker.DeadLetter) {
	var digest, trace string
	for _, a := range d.Attempts {
		digest, trace = cmp.Or(a.Digest, digest), cmp.Or(a.TraceID, trace)
	}
	attempts, _ := model.DeadLetterProperty((&broker.Message{Dead: d}), model.PropertyAttempts)
	m.SetSystem(DeadLetterSource, String(d.Source))
	m.Set(DeadLetterReason, String(d.Reason))
	m.Set(DeadLetterErrorDescription, String(d.Description))
	m.Set(DeadLetterLastError, String(d.LastError))
	m.Set(DeadLetterAttempts, String(attempts))
	m.Set(DeadLetterPluginDigest, String(digest))
	m.Set(DeadLetterTraceID, String(trace))
}

// setForwarded exposes what forwarding recorded in props: the original sequence number and, for a dead letter, its reason.
func (m *Message) setForwarded(props map[string]string) {
	if text, ok := props[model.PropertyEnqueuedNumber]; ok {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			m.SetSystem(EnqueuedSequenceNumber, Int(n))
		}
	}
	if props[model.PropertyDeadLetterSource] == "" {
		return
	}
	d := broker.DeadLetter{
		Source: props[model.PropertyDeadLetterSource], Reason: props[model.PropertyDeadLetterReason],
		Description: props[model.PropertyDeadLetterDescription], LastError: props[model.PropertyLastError],
	}
	_ = json.Unmarshal([]byte(props[model.PropertyAttempts]), &d.Attempts) // absent if an earlier build forwarded it
	m.setDead(&d)
}
