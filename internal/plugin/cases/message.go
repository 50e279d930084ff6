package cases

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"time"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/config"
)

// Bytes is a byte slice that is written as base64.
type Bytes []byte

// UnmarshalText reads base64.
func (b *Bytes) UnmarshalText(text []byte) error {
	v, err := base64.StdEncoding.DecodeString(string(text))
	if err != nil {
		return fmt.Errorf("must be base64, got %.100q", text)
	}
	*b = v
	return nil
}

// MarshalText writes base64.
func (b Bytes) MarshalText() ([]byte, error) { return base64.StdEncoding.AppendEncode(nil, b), nil }

// Content holds the sender-supplied fields of a message. The keys are the fields that `-o json` prints.
type Content struct {
	MessageID        string                  `yaml:"message_id,omitempty"`
	SessionID        string                  `yaml:"session_id,omitempty"`
	MessageType      string                  `yaml:"message_type,omitempty"`
	Properties       map[string]config.Value `yaml:"properties,omitempty"`
	PropertiesBase64 map[string]Bytes        `yaml:"properties_base64,omitempty"` // values that are not UTF-8
	ContentType      string                  `yaml:"content_type,omitempty"`
	CorrelationID    string                  `yaml:"correlation_id,omitempty"`
	PartitionKey     string                  `yaml:"partition_key,omitempty"`
	ReplyTo          string                  `yaml:"reply_to,omitempty"`
	ReplyToSessionID string                  `yaml:"reply_to_session_id,omitempty"`
	Subject          string                  `yaml:"subject,omitempty"`
	To               string                  `yaml:"to,omitempty"`
	Body             string                  `yaml:"body,omitempty"`
	BodyBase64       Bytes                   `yaml:"body_base64,omitempty"` // instead of body, if it is not UTF-8
	BodyFile         string                  `yaml:"body_file,omitempty"`   // in place of body: a file, from the folder of the cases
}

// Message is a message that a handler gets or finds. Unset fields get deterministic defaults.
type Message struct {
	SequenceNumber        int `yaml:"sequence_number,omitempty"` // counts from 1 unless stated
	Content               `yaml:",inline"`
	ConversationHandle    string    `yaml:"conversation_handle,omitempty"`
	ConversationGroupID   string    `yaml:"conversation_group_id,omitempty"`   // the conversation's handle unless stated
	MessageSequenceNumber *int      `yaml:"message_sequence_number,omitempty"` // counts from 0 in each conversation
	Service               string    `yaml:"service,omitempty"`
	FarService            string    `yaml:"far_service,omitempty"`
	Contract              string    `yaml:"contract,omitempty"`
	Validation            string    `yaml:"validation,omitempty"`
	Priority              int       `yaml:"priority,omitempty"`      // 5 unless stated
	EnqueuedTime          time.Time `yaml:"enqueued_time,omitempty"` // the clock's time unless stated
	ExpiresAt             time.Time `yaml:"expires_at,omitempty"`
	DeliveryCount         int       `yaml:"delivery_count,omitempty"` // earlier failed deliveries
	RollbackCount         int       `yaml:"rollback_count,omitempty"` // consecutive ones among them
	Status                string    `yaml:"status,omitempty"`         // of a message in queues; ready unless stated
	RetainedStatus        int       `yaml:"retained_status,omitempty"`
	Dead                  `yaml:",inline"`
}

// Dead holds the extra fields of a dead letter.
type Dead struct {
	Reason           string          `yaml:"reason,omitempty"`
	Description      string          `yaml:"description,omitempty"`
	Source           string          `yaml:"source,omitempty"`
	Target           string          `yaml:"target,omitempty"`
	DeadLetteredTime time.Time       `yaml:"dead_lettered_time,omitempty"`
	LastError        string          `yaml:"last_error,omitempty"`
	TimeToLive       config.Duration `yaml:"time_to_live,omitempty"`
	AttemptHistory   []Attempt       `yaml:"attempt_history,omitempty"`
}

// Attempt is a failed delivery attempt.
type Attempt struct {
	Time    time.Time `yaml:"time,omitempty"`
	Host    string    `yaml:"host,omitempty"`
	Outcome string    `yaml:"outcome,omitempty"`
	Text    string    `yaml:"text,omitempty"`
	Digest  string    `yaml:"sha256,omitempty"`
	TraceID string    `yaml:"trace_id,omitempty"`
}

// defaultPriority is that of plain messages.
const defaultPriority = 5

// kinds maps the system message types to their kinds.
var kinds = map[string]broker.Kind{
	broker.TypeEndDialog: broker.KindEndDialog, broker.TypeError: broker.KindError, broker.TypeDialogTimer: broker.KindDialogTimer,
}

// message converts m to a broker.Message. The world fills in what depends on earlier messages.
func (m *Message) message() broker.Message {
	b := broker.Message{
		SequenceNumber: int64(m.SequenceNumber), MessageID: m.MessageID, SessionID: m.SessionID,
		Kind: cmp.Or(kinds[m.MessageType], broker.KindApp), Type: cmp.Or(m.MessageType, broker.TypeDefault),
		Conversation: m.ConversationHandle, Group: cmp.Or(m.ConversationGroupID, m.ConversationHandle), MessageSeq: -1,
		Service: m.Service, FarService: m.FarService, Contract: m.Contract, Validation: cmp.Or(m.Validation, "N"),
		Priority: cmp.Or(m.Priority, defaultPriority), Status: broker.Status(cmp.Or(m.Status, string(broker.StatusReady))),
		EnqueuedAt: m.EnqueuedTime, ExpiresAt: m.ExpiresAt, DeliveryCount: m.DeliveryCount, PoisonCount: m.RollbackCount,
		Body: m.body(), StandardProperties: m.standard(),
	}
	if m.MessageSequenceNumber != nil {
		b.MessageSeq = int64(*m.MessageSequenceNumber)
	}
	b.Properties, b.PropertyTypes = m.properties()
	if m.Source != "" || m.Dead.Reason != "" {
		b.Dead = m.Dead.letter()
	}
	return b
}

func (d *Dead) letter() *broker.DeadLetter {
	l := &broker.DeadLetter{
		Reason: d.Reason, Description: d.Description, Source: d.Source, Target: d.Target, At: d.DeadLetteredTime,
		LastError: d.LastError, TTL: time.Duration(d.TimeToLive),
	}
	for _, a := range d.AttemptHistory {
		l.Attempts = append(l.Attempts, broker.Attempt{At: a.Time, Host: a.Host, Outcome: a.Outcome, Text: a.Text, Digest: a.Digest, TraceID: a.TraceID})
	}
	return l
}

// properties converts c's properties to a message's values and types.
func (c *Content) properties() (texts map[string]string, types map[string]broker.PropertyType) {
	if len(c.Properties)+len(c.PropertiesBase64) == 0 {
		return nil, nil
	}
	texts = make(map[string]string)
	for k, v := range c.Properties {
		texts[k] = v.Text
		if v.Type != broker.PropertyText {
			if types == nil {
				types = make(map[string]broker.PropertyType)
			}
			types[k] = v.Type
		}
	}
	for k, v := range c.PropertiesBase64 {
		texts[k] = string(v)
	}
	return texts, types
}

func (c *Content) standard() broker.StandardProperties {
	return broker.StandardProperties{
		ContentType: c.ContentType, CorrelationID: c.CorrelationID, PartitionKey: c.PartitionKey, ReplyTo: c.ReplyTo,
		ReplyToSessionID: c.ReplyToSessionID, Subject: c.Subject, To: c.To,
	}
}

// body returns the content of body or body_base64. A body_file was loaded into them when the file was read.
func (c *Content) body() []byte {
	if c.BodyBase64 != nil {
		return c.BodyBase64
	}
	return []byte(c.Body)
}

// setBody stores a body in body or, if it is not text, in body_base64.
func (c *Content) setBody(body []byte) {
	c.Body, c.BodyBase64 = "", nil
	if utf8.Valid(body) {
		c.Body = string(body)
	} else {
		c.BodyBase64 = body
	}
}

// setProperties stores properties, using base64 for values that are not text.
func (c *Content) setProperties(texts map[string]string, types map[string]broker.PropertyType, p broker.StandardProperties) {
	for k, v := range texts {
		if utf8.ValidString(v) {
			if c.Properties == nil {
				c.Properties = make(map[string]config.Value)
			}
			c.Properties[k] = config.Value{Text: v, Type: types[k]}
			continue
		}
		if c.PropertiesBase64 == nil {
			c.PropertiesBase64 = make(map[string]Bytes)
		}
		c.PropertiesBase64[k] = Bytes(v)
	}
	c.ContentType, c.CorrelationID, c.PartitionKey, c.ReplyTo = p.ContentType, p.CorrelationID, p.PartitionKey, p.ReplyTo
	c.ReplyToSessionID, c.Subject, c.To = p.ReplyToSessionID, p.Subject, p.To
}
