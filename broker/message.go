package broker

import (
	"crypto/sha1"
	"encoding/hex"
	"strconv"
	"time"
)

// Kind distinguishes an application message from the three system messages.
type Kind byte

// The kinds, as stored: one letter each.
const (
	KindApp         Kind = 'S' // an application message, in its place of the sequence
	KindEndDialog   Kind = 'D' // the far side ended; keeps its place in the sequence (SM-7)
	KindError       Kind = 'E' // the far side ended with an error, or the broker found one; received early (SM-5)
	KindDialogTimer Kind = 'T' // the conversation's own timer fired; received first (SM-5)
)

// Names of the built-in message types and of the built-in contract (MT-6, CT-6, SM-1).
const (
	TypeDefault     = "DEFAULT"
	TypeError       = "http://schemas.microsoft.com/SQL/ServiceBroker/Error"
	TypeEndDialog   = "http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog"
	TypeDialogTimer = "http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer"
	ContractDefault = "DEFAULT"
)

// Status is where a message is. An accepted message is in exactly one place (G5).
type Status string

// The places of a message.
const (
	StatusReady     Status = "ready"      // may be received, now or when its group is free
	StatusLocked    Status = "locked"     // in a unit of work
	StatusRetrying  Status = "retrying"   // waits for its backoff to end
	StatusDeferred  Status = "deferred"   // received by sequence number only
	StatusScheduled Status = "scheduled"  // waits for its enqueue time
	StatusDead      Status = "dead"       // in a dead-letter queue
	StatusRetained  Status = "retained"   // kept for audit by a queue with retention (the RT rules)
	StatusInTransit Status = "in_transit" // in a transmission queue
)

// Message is one message as it is peeked, received or handed to a handler.
//
// Body and Properties belong to the receiver of the Message; nothing else holds them.
type Message struct {
	Ref            string            // where the broker keeps it; opaque, meaningful to the broker only
	SequenceNumber int64             // of the entity; increasing, gap-free, given at acceptance
	MessageID      string            // the sender's, or made by the client
	StoredUID      string            // the input of UID; "" if an earlier release stored the message, and for an Error or EndDialog
	JobUID         string            // of its job, on a job queue; see IsJob
	Journal        *JournalHead      // of its workflow, as a reader gets it; nil before the workflow's first commit
	JobOrigin      string            // the fields of its job that a database receipt restores, each as name:value and a comma
	Unjournaled    bool              // of a job, for a reader with a database: no receipt of this message has reached its record or journal
	SessionID      string            // "" without a session
	Kind           Kind              // application or one of the system kinds
	Type           string            // message type name; TypeDefault when the sender named none
	Conversation   string            // handle of the receiving endpoint, "" for a plain message
	Group          string            // conversation group of a dialog message, "" otherwise
	MessageSeq     int64             // place in the conversation's sequence, from 0; −1 for unsequenced and plain messages
	Service        string            // the service the message is to; "" for a plain message
	FarService     string            // the service at the other end; "" for a plain message
	Contract       string            // contract of the conversation; "" for a plain message
	Validation     string            // how its body is validated: "N" none or JSON, "E" empty, "X" XML (MT-2)
	Priority       int               // 1 (low) to 10 (high); 5 for plain messages
	Status         Status            // where it is
	EnqueuedAt     time.Time         // Redis's clock, millisecond resolution
	ExpiresAt      time.Time         // zero: never
	ScheduledAt    time.Time         // when it becomes ready: set when Status is StatusScheduled, and by Peek when it is StatusRetrying
	DeliveryCount  int               // finished failed deliveries (DC-1); see Delivery
	PoisonCount    int               // consecutive rollbacks (PM-5)
	LastError      string            // "<OutcomeReason>: text" of the last failed attempt; only Peek and InspectDialog fill it in
	Resubmitted    int64             // its sequence number as a dead letter, if it was resubmitted; else 0
	ResubmitCount  int               // how often it was resubmitted from a dead-letter queue
	Properties     map[string]string // the sender's own, trace context and what the system adds (see SystemProperty); nil when there are none
	Holder         *Holder           // holder of its lock (StatusLocked) or of its group's lock; only Peek and InspectDialog fill it in
	Parked         bool              // dead letters block its group (on_dead_letter: park); filled in like Holder
	Body           []byte            // opaque; empty and absent are the same (MT-7)
	Omitted        int               // bytes of the body where it was left out, as WalkDead does; with model.PropertyCorruptBody, what Body lacks of its original size
	Attempts       []Attempt         // the last model.MaxAttempts failed attempts, oldest first; filled in like LastError
	Dead           *DeadLetter       // set in a dead-letter queue only

	// ParentVersion is the digest of the workflow that started this job on its own queue, if the job is to run that version. Only a delivery has it.
	ParentVersion string

	// WaitingSince is when a delivered message became deliverable: at its arrival, or at the end of its delay, its backoff or that of its group. Redis
	// measures the wait, and this time is on the receiver's clock, so compare it with time.Now. It is zero in a peek, and for a deferred message.
	WaitingSince time.Time `json:"-"`

	PropertyTypes map[string]PropertyType // types of the non-string Properties; nil if all are strings; see Property
	StandardProperties
}

// Delivery returns the number of the current delivery of m, from 1, as Service Bus shows it to receivers (DC-2). A peek shows DeliveryCount.
func (m *Message) Delivery() int { return m.DeliveryCount + 1 }

// WaitUntil returns how long a delivered message has waited for an attempt that began at start. It is not known without WaitingSince.
func (m *Message) WaitUntil(start time.Time) (wait time.Duration, isKnown bool) {
	if m.WaitingSince.IsZero() {
		return 0, false
	}
	return max(start.Sub(m.WaitingSince), 0), true
}

// DeadLetter says why and from where a message was dead-lettered (DL-4).
type DeadLetter struct {
	Reason      string        // a documented reason or the application's, at most model.MaxReasonChars characters
	Description string        // free text, at most model.MaxReasonChars characters
	Source      string        // path of the entity in which it was dead-lettered
	Target      string        // for a transfer dead letter, the queue that rejected it; else ""
	At          time.Time     // Redis's clock
	LastError   string        // "<OutcomeReason>: text" of the last failed attempt, "" when there was none
	TTL         time.Duration // the sender's time to live, which a resubmit restarts; 0: forever
	Parks       bool          // it blocks its conversation or session (on_dead_letter: park); only List fills it in
	Attempts    []Attempt     // those that failed, and the one that asked for the dead letter: the last model.MaxAttempts of them, oldest first
	Raw         [][]byte      // for a malformed entry (model.ReasonMalformedEnvelope): its field names and values, in order
}

// Attempt is one attempt at a message that did not succeed.
type Attempt struct {
	At      time.Time `json:"time"`     // when it ended, by Redis's clock
	Host    string    `json:"host"`     // who made it: the name of a host or of a receiver; "" when that is not known
	Outcome string    `json:"outcome"`  // an outcome reason such as model.ReasonTrap; model.OutcomeDeadLettered
	Text    string    `json:"text"`     // the beginning of the error, or the reason of the dead letter
	Digest  string    `json:"sha256"`   // SHA-256 of the plugin's module; "" without one
	TraceID string    `json:"trace_id"` // of the attempt; "" if it was not traced
}

// Outgoing is a message to be sent. The zero value of each field is its default.
type Outgoing struct {
	MessageID  string            // "": the client makes one
	SessionID  string            // "": no session
	Type       string            // "": TypeDefault
	Properties map[string]string // counted towards the size limit together with Body
	Body       []byte
	TTL        time.Duration // time to live, counted from acceptance or from the enqueue time; 0: forever
	Delay      time.Duration // becomes ready this long after acceptance; 0: at once
	At         time.Time     // becomes ready at this instant; zero: at once. Not together with Delay
	// Debounce delays a job, and lets a later send of its id replace its message and restart the delay. If the job has started by then, the
	// latest send becomes a new job that runs after it.
	Debounce time.Duration
	Priority int // of a job: 1 (last) to 10 (first). 0 means 5, or for a debounced start the priority that the job has
	// IsCall marks a dialog's only request, whose sender watches for its dead letter. By default that then parks nothing.
	IsCall bool `json:"-"`

	PropertyTypes map[string]PropertyType // types of the non-string Properties; SetProperty writes both maps
	StandardProperties
}

// WaitsWithoutDeadline reports whether m stands for a workflow that no timer will wake. It is then scheduled for 68 years; no deadline is later than 30.
func (m *Message) WaitsWithoutDeadline() bool {
	const never = 60 * 365 * 24 * time.Hour
	return m.JobUID != "" && time.Until(m.ScheduledAt) > never
}

// UID identifies the message for good. Unlike its sequence number it survives forwarding and resubmits, and unlike its message id no sender can
// repeat it. An edited message and each copy in a subscription have their own. path is the queue or sub-queue that holds m.
//
// The scripts derive the same values when they move a message (lazy/uid.lua).
func (m *Message) UID(path string) string {
	entity, uid := ParsePath(path).Entity, m.StoredUID
	if uid == "" {
		uid = DeriveUID(entity, strconv.FormatInt(m.SequenceNumber, 10)+"@"+strconv.FormatInt(m.EnqueuedAt.UnixMilli(), 10))
	}
	if _, _, subscription := SplitSubscription(entity); subscription {
		return DeriveUID(uid, entity)
	}
	return uid
}

// DeriveUID returns the uid of a message that results from cause. It uses SHA-1 because scripts in Redis have no other hash.
func DeriveUID(cause, detail string) string {
	sum := sha1.Sum([]byte(cause + "\n" + detail))
	return hex.EncodeToString(sum[:12])
}
