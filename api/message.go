package api

import (
	"encoding/base64"

	"parley/broker"
)

// Message is a stored, received or dead-lettered message in the wire format.
//
// Body is nil for a binary body, DeadLetter for a live message and Lock for a peeked one, so reading a promoted field such as Reason can panic.
// Go programs should use client.Delivery, whose fields are always safe to read.
type Message struct {
	SequenceNumber        int64             `json:"sequence_number"`
	MessageID             string            `json:"message_id"`
	SessionID             string            `json:"session_id"`
	MessageType           string            `json:"message_type"`
	ConversationHandle    string            `json:"conversation_handle"`
	ConversationGroupID   string            `json:"conversation_group_id"`
	MessageSequenceNumber int64             `json:"message_sequence_number"` // -1: not in a sequence
	ServiceName           string            `json:"service"`
	FarServiceName        string            `json:"far_service"`
	Contract              string            `json:"contract"`
	Validation            string            `json:"validation"`
	Priority              int               `json:"priority"`
	Status                string            `json:"status"`
	EnqueuedTime          Time              `json:"enqueued_time"`
	ExpiresAt             Time              `json:"expires_at"`
	ScheduledTime         Time              `json:"scheduled_time"`
	DeliveryCount         int               `json:"delivery_count"` // failed deliveries, plus the current one for a received message
	RollbackCount         int               `json:"rollback_count"`
	LastError             string            `json:"last_error"`        // of the last failed attempt; filled in by peek and deadletter list
	Properties            map[string]any    `json:"properties"`        // numbers and booleans keep their type; times are text
	PropertiesBase64      map[string][]byte `json:"properties_base64"` // values that are not UTF-8; absent from Properties
	PropertyTypes         map[string]string `json:"property_types"`    // types of the properties that are not strings
	Body                  *string           `json:"body,omitempty"`    // absent when it is not UTF-8
	BodyBase64            string            `json:"body_base64"`
	HeldBy                *Holder           `json:"held_by,omitempty"`         // peek only: who has locked it or its group
	Parked                bool              `json:"is_parked,omitempty"`       // peek only: dead letters block its group (on_dead_letter: park)
	AttemptHistory        []Attempt         `json:"attempt_history,omitempty"` // the last ten that failed, oldest first; filled in as last_error is
	Failures              []PluginFailure   `json:"recent_failures,omitempty"` // of a single dead letter: the attempts whose output is still kept, oldest first
	StandardProperties
	*DeadLetter
	*Lock

	Stored *broker.Message `json:"-"`
}

// DeadLetter holds the fields that only a dead letter has.
type DeadLetter struct {
	Reason           string     `json:"reason"`
	Description      string     `json:"description"`
	Source           string     `json:"source"`
	Target           string     `json:"target,omitempty"` // of a transfer dead letter: the queue that rejected it
	DeadLetteredTime Time       `json:"dead_lettered_time"`
	TimeToLive       string     `json:"time_to_live,omitempty"` // as sent; a resubmit restarts it
	RawFields        []RawField `json:"raw_fields,omitempty"`   // the fields of a malformed stream entry, in order
	Parks            bool       `json:"parks,omitempty"`        // it blocks its conversation or session (on_dead_letter: park)
}

// Attempt is one failed attempt. Handlers see the same fields in parley.attempts.
type Attempt struct {
	Time    Time   `json:"time"`
	Host    string `json:"host"`
	Outcome string `json:"outcome"`
	Text    string `json:"text"`
	Digest  string `json:"sha256"`
	TraceID string `json:"trace_id"`
}

// RawField is one field of a stream entry that another program wrote.
type RawField struct {
	Name  []byte `json:"name_base64"`
	Value []byte `json:"value_base64"`
}

// Lock holds the fields of a message that is received and not yet settled.
type Lock struct {
	LockToken   string `json:"lock_token"`
	LockedUntil Time   `json:"locked_until"`
	Traceparent string `json:"traceparent,omitempty"` // of this attempt's span, the parent for the consumer's spans

	Path string `json:"-"` // where the message was received
}

// Bytes returns the body.
func (j *Message) Bytes() []byte {
	if j.Stored != nil {
		return j.Stored.Body
	}
	body, _ := base64.StdEncoding.DecodeString(j.BodyBase64) // NewMessage encoded it
	return body
}

// RetainedMessage is a message that a conversation retains, with Service Broker's status number.
type RetainedMessage struct {
	Status int `json:"retained_status"` // 0 received, 1 ready to receive, 3 sent
	Message
}

// Holder is a host or receiver that has locked messages.
type Holder struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"` // host or client
	Messages int64  `json:"messages"`
	Since    Time   `json:"since"`
	Until    Time   `json:"until"` // a running host keeps renewing it
}

// StandardProperties are the Service Bus header fields. Unset ones are empty.
type StandardProperties struct {
	ContentType      string `json:"content_type"`
	CorrelationID    string `json:"correlation_id"`
	PartitionKey     string `json:"partition_key"`
	ReplyTo          string `json:"reply_to"`
	ReplyToSessionID string `json:"reply_to_session_id"`
	Subject          string `json:"subject"`
	To               string `json:"to"`
}
