//go:build !wasip1

package sdk

import (
	"time"

	"parley/sdk/abi"
)

// Fake is a host for unit tests of handlers outside WebAssembly. Fill in the handler's input, call Run, and check the
// Outcome. As on a real host, committed state carries over to the next Run. A Fake is not safe for concurrent use.
type Fake struct {
	Queue    string                   // queue the messages come from
	Attempt  int                      // number of the attempt; 0 counts as 1
	Messages []FakeMessage            // messages of the unit
	State    map[string][]byte        // state of the conversation group; changed by a Run that commits
	Config   map[string]string        // the plugin's configuration
	Secrets  map[string]string        // the secrets that the plugin may read
	Queues   map[string][]FakeMessage // what Peek finds, by queue; a queue that is not here does not exist
	Kept     map[string][]FakeMessage // what Retained finds, by conversation, besides the messages of the unit
	Lacks    []string                 // capabilities the plugin does not have, such as queue_peek, state or queue:orders
	Time     time.Time                // what Now returns; the zero time: the real clock

	// Refuse, if set, is called before each effect is staged. If it returns an Errno, the handler gets that error.
	Refuse func(Effect) error

	// HTTP answers the handler's calls, also those of net/http. A Status of 0 is 200; an error other than an abi.Errno becomes abi.ErrUnreachable. nil: calls are
	// denied.
	HTTP func(Request) (*Response, error)

	// SQL answers the handler's statements, also those of database/sql. A nil result has no rows. nil: statements are denied.
	SQL      func(SQLStatement) (*SQLResult, error)
	Database string // the name that sql.Open must use; "": any

	sqlOutcome []byte
	calls      []fakeCall
	handles    int
	activeSpan int32
	measured   []fakeMeasurement
	staged     Outcome
	seen       []FakeMessage // of the last Peek or Retained
}

// FakeMessage is one message of a Fake. Empty fields have the meaning they have in a real message.
type FakeMessage struct {
	ID, Session, Type                                  string
	Kind                                               Kind // "": Application
	Conversation, Group, Service, FarService, Contract string
	Validation                                         string
	Sequence, MessageSequence                          int64
	Priority, DeliveryCount, Rollbacks                 int
	Status                                             string // of a message that Peek finds; "": ready
	Retained                                           int    // of a message in Kept: 0 received, 1 waiting, 3 sent
	Enqueued, Expires                                  time.Time
	Properties                                         map[string]string
	Body                                               []byte

	Values   map[string]Value // typed properties, in addition to Properties
	Standard Standard
	UID      string // the input of Key; "": derived from ID and Sequence
}

// EffectKind says what an Effect does.
type EffectKind string

// The effects.
const (
	EffectSend        EffectKind = "send"         // Outgoing to Queue
	EffectDialogSend  EffectKind = "dialog_send"  // Outgoing on Conversation
	EffectBegin       EffectKind = "dialog_begin" // Dialog, which got the handle Conversation
	EffectEnd         EffectKind = "dialog_end"   // Conversation, with Code and Text when with error
	EffectTimer       EffectKind = "timer"        // Conversation, After or Cron with Zone; neither: cancel
	EffectMove        EffectKind = "dialog_move"  // Conversation to Group
	EffectPutState    EffectKind = "state_put"    // Key, Value
	EffectDeleteState EffectKind = "state_delete" // Key

	EffectDeadLetter EffectKind = "message_dead_letter" // message Index of the unit, with Reason and Text
	EffectDefer      EffectKind = "message_defer"       // message Index of the unit
	EffectRetry      EffectKind = "message_retry"       // message Index of the unit, with Text and After; negative: the queue's backoff

	EffectEndOther EffectKind = "conversation_end" // Conversation of Queue with Code and Text
	EffectEnable   EffectKind = "queue_enable"     // Queue at Epoch

	EffectJobResult EffectKind = "job_result" // Value
	EffectSignal    EffectKind = "job_signal" // the signal named Text, with Value, to the job Outgoing.ID of Queue
	EffectCancelJob EffectKind = "job_cancel" // the job Outgoing.ID of Queue
)

// Effect is one thing a handler asked for.
type Effect struct {
	Kind         EffectKind
	Queue        string
	Conversation string
	Outgoing     Outgoing
	Dialog       Dialog
	Code         int
	Text         string
	Index        int
	Reason       string
	Group        string
	After        time.Duration
	Cron, Zone   string
	Epoch        int64
	Key          string
	Value        []byte
}

// Outcome is how a Run ended.
type Outcome struct {
	Result      int32         // abi.Commit, abi.Rollback or abi.DeadLetter
	Effects     []Effect      // what was staged, in order; nothing unless committed
	Err         error         // what the handler returned
	Reason      string        // of a dead letter
	Description string        // of a dead letter
	Pause       time.Duration // asked for by RetryAfter; negative: not asked for
	Logs        []string      // log lines, whatever the result
	Spans       []string      // names of the spans, in the order they were opened
	Calls       []Request     // HTTP calls, made whatever the result
	Postponed   bool          // the handler returned Postpone, with Pause. A host also postpones by itself; see Unit.HTTP

	Statements []SQLStatement // SQL statements run, whatever the result
	Progress   []string       // progress reports, whatever the result
	Output     string         // job output appended, whatever the result

	SpanTree   []FakeSpan           // the spans of Spans, with their parents, attributes and status
	Attributes map[string]string    // of the attempt's span, as in FakeSpan
	Metrics    map[string][]float64 // the values recorded, by instrument; those with parley.on_commit only after a commit
}

// Run makes one attempt with h, or with the handler that was registered when h is nil.
func (f *Fake) Run(h Handler) Outcome {
	if h == nil {
		h = registered
	}
	f.staged, f.seen, f.calls, f.activeSpan = Outcome{Pause: -1}, nil, nil, 0
	f.measured = nil
	u := &Unit{host: host{f}, buf: &buffers{}}
	u.buf.reset()
	var err error
	observed := h
	if h != nil {
		observed = func(u *Unit) error {
			defer u.life.end() // also when h panics
			err = h(u)
			return err
		}
	}
	n := run(u, observed)
	out := f.staged
	out.Metrics = f.metrics(n == abi.Commit)
	out.Result, out.Err = n, err
	if n != abi.Commit {
		out.Effects = nil
		return out
	}
	for _, e := range out.Effects {
		f.apply(e)
	}
	return out
}

// apply does what a commit does to the state.
func (f *Fake) apply(e Effect) {
	switch e.Kind {
	case EffectPutState:
		if f.State == nil {
			f.State = make(map[string][]byte)
		}
		f.State[e.Key] = e.Value
	case EffectDeleteState:
		delete(f.State, e.Key)
	}
}

// host is a Unit's interface to the host, with a file for each topic. Inside WebAssembly it is the imported functions.
type host struct{ *Fake }

// stage records an effect until the attempt ends, unless Fake.Refuse rejects it.
func (f *Fake) stage(e Effect) int32 {
	if f.Refuse != nil {
		if err := f.Refuse(e); err != nil {
			if no, ok := err.(abi.Errno); ok {
				return int32(no)
			}
			return int32(abi.ErrRefused)
		}
	}
	f.staged.Effects = append(f.staged.Effects, e)
	return 0
}

// fill returns a value as the real host does: it returns the length, and copies the bytes only if all fit in buf.
func fill(buf []byte, value string) int32 {
	if len(value) <= len(buf) {
		copy(buf, value)
	}
	return int32(len(value))
}
