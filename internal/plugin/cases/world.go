package cases

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/model/cronspec"
)

// world is the fake broker of one case. It keeps state, conversations and timers between steps, rejects what any broker
// would and what the step tells it to, and delivers nothing. Every queue, service and contract exists. It is not safe
// for concurrent use.
type world struct {
	c             *Case
	queue         string
	jobs          bool
	now           time.Time
	handles       int // number of handles given to dialogs begun here
	sequence      int64
	states        map[string]map[string][]byte // by lock name of the group
	conversations map[string]*conversation
	refuse        map[string]string // of the step
	unit          *model.Unit       // of the step

	uid            string // of a test run's message, so that its idempotency keys are no other's; "" in a case
	maxMessageSize int    // of a test run's queue; 0 in a case
}

// conversation is one side of a conversation that appeared in a case.
type conversation struct {
	last  broker.Message // its latest known attributes
	next  int64          // sequence number of its next message
	state broker.State
	due   time.Time // of its timer; zero: none
	again cronspec.Schedule
	cron  bool // the timer repeats, on the schedule in the field again

	retained []model.RetainedMessage // what earlier steps have received and sent
}

func newWorld(c *Case, s *Setup) *world {
	return &world{
		c: c, queue: s.Queue, jobs: bool(s.Jobs), now: s.Clock, states: make(map[string]map[string][]byte), conversations: make(map[string]*conversation),
	}
}

// begin moves the clock and makes the unit of a step.
func (w *world) begin(s *Step, first bool) error {
	w.now = w.now.Add(time.Duration(s.After))
	w.refuse = s.Refuse
	messages := s.Messages
	if s.Timer != "" {
		m, err := w.fire(s.Timer)
		if err != nil {
			return err
		}
		messages = []Message{m}
	}
	messages = slices.Clone(messages)
	for i := range messages {
		if c := w.conversations[messages[i].ConversationHandle]; c != nil && messages[i].ConversationGroupID == "" {
			messages[i].ConversationGroupID = c.last.Group // it may have moved
		}
	}
	if w.jobs {
		if err := w.makeJob(messages); err != nil {
			return err
		}
	}
	lock := messages[0].group()
	if first && lock != "" {
		w.states[lock] = valuesOf(w.c.State, w.c.StateBase64)
	}
	w.unit = &model.Unit{ID: uint64(w.sequence) + 1, Group: lock, State: w.states[lock], AutoEnd: true}
	for i := range messages {
		w.unit.Messages = append(w.unit.Messages, w.arrive(&messages[i]))
	}
	if c := w.conversations[messages[len(messages)-1].ConversationHandle]; c != nil {
		w.unit.EndpointState = c.state
	}
	return nil
}

// makeJob gives the message of a job queue its session, which is the job's own.
func (w *world) makeJob(messages []Message) error {
	m := &messages[0]
	m.MessageID = cmp.Or(m.MessageID, fmt.Sprintf("m-%d", cmp.Or(int64(m.SequenceNumber), w.sequence+1)))
	if len(messages) > 1 || m.ConversationHandle != "" || cmp.Or(m.SessionID, m.MessageID) != m.MessageID {
		return errors.New("with jobs: true, a step has one message, without a session_id or a conversation")
	}
	m.SessionID = m.MessageID
	return nil
}

// fire is the message of a conversation timer, at the time when it is due.
func (w *world) fire(handle string) (m Message, err error) {
	c := w.conversations[handle]
	if c == nil || c.due.IsZero() {
		return m, fmt.Errorf("no timer of the conversation %q runs: a step before must set it, and none may have cancelled it or ended the conversation", handle)
	}
	if c.due.After(w.now) {
		w.now = c.due
	}
	planned := c.due
	c.due = time.Time{}
	if c.cron {
		c.due, _ = c.again.Next(planned)
		m.Properties = map[string]config.Value{model.PropertyPlanned: {Text: strconv.FormatInt(planned.UnixMilli(), 10)}}
	}
	m.MessageType, m.ConversationHandle, m.ConversationGroupID = broker.TypeDialogTimer, handle, c.last.Group
	m.MessageSequenceNumber = new(-1) // it has no place in the sequence
	return m, nil
}

// arrive fills in what a message does not state.
func (w *world) arrive(m *Message) broker.Message {
	b := m.message()
	b.Status = broker.StatusLocked
	b.SequenceNumber = cmp.Or(b.SequenceNumber, w.sequence+1)
	w.sequence = max(w.sequence, b.SequenceNumber)
	b.MessageID = cmp.Or(b.MessageID, fmt.Sprintf("m-%d", b.SequenceNumber))
	b.EnqueuedAt = cmp.Or(b.EnqueuedAt, w.now)
	b.StoredUID = w.uid
	if w.jobs {
		b.JobUID = cmp.Or(w.uid, b.MessageID)
	}
	if b.Conversation == "" {
		return b
	}
	c := w.conversation(b.Conversation)
	b.Service, b.FarService = cmp.Or(b.Service, c.last.Service), cmp.Or(b.FarService, c.last.FarService)
	b.Contract = cmp.Or(b.Contract, c.last.Contract)
	if m.MessageSequenceNumber == nil {
		b.MessageSeq = c.next
	}
	c.next = max(c.next, b.MessageSeq+1)
	switch b.Kind {
	case broker.KindEndDialog:
		c.state = broker.StateDisconnectedInbound
	case broker.KindError:
		c.state = broker.StateError
	}
	c.last = b
	return b
}

func (w *world) conversation(handle string) *conversation {
	c := w.conversations[handle]
	if c == nil {
		c = &conversation{state: broker.StateConversing}
		w.conversations[handle] = c
	}
	return c
}

// commit applies a commit's effects for the following steps.
func (w *world) commit(s model.Settlement) {
	model.AutoEnd(&s)
	w.retain(&s)
	for i := range s.Effects {
		e := &s.Effects[i]
		switch e.Kind {
		case model.EffectPutState:
			state := w.states[w.unit.Group]
			if state == nil {
				state = make(map[string][]byte)
				w.states[w.unit.Group] = state
			}
			state[e.Key] = e.Value
		case model.EffectDeleteState:
			delete(w.states[w.unit.Group], e.Key)
		case model.EffectBegin:
			group := cmp.Or(e.Group, e.Conversation)
			w.conversation(e.Conversation).last = broker.Message{Group: group, Service: e.From, FarService: e.To, Contract: e.Contract}
		case model.EffectTimer, model.EffectCancelTimer:
			w.setTimer(e)
		case model.EffectMove:
			w.conversation(e.Conversation).last.Group = e.Group
		case model.EffectEnd:
			w.end(e.Conversation)
		}
	}
}

func (w *world) setTimer(e *model.Effect) {
	c := w.conversation(e.Conversation)
	c.due, c.cron = time.Time{}, false
	switch {
	case e.Cron != "":
		c.again, _ = cronspec.Parse(e.Cron, e.Zone, w.now) // checked when it was staged
		c.cron = true
		c.due, _ = c.again.Next(w.now)
	case e.After > 0:
		c.due = w.now.Add(e.After)
	}
}

// end forgets a conversation, and its group's state if it was the last one.
func (w *world) end(handle string) {
	group := w.conversation(handle).last.Group
	delete(w.conversations, handle)
	for c := range maps.Values(w.conversations) {
		if c.last.Group == group {
			return
		}
	}
	delete(w.states, "g:"+group)
}

// refused returns the error that the step configures for function, either for all names or for name.
func (w *world) refused(function, name string) error {
	code := cmp.Or(w.refuse[function+" "+name], w.refuse[function])
	if code == "" {
		return nil
	}
	return fmt.Errorf("as the case has it: %w", guest.RefusalOf(code))
}

// NewHandle implements host.EffectChecker.
func (w *world) NewHandle(string) (string, error) {
	w.handles++
	return fmt.Sprintf("00000001-0000-4000-8000-%012x", w.handles), nil
}

// CheckEffect implements host.EffectChecker.
func (w *world) CheckEffect(_ context.Context, unit *model.Unit, e *model.Effect) error {
	if err := w.refused(nameOf(e), about(e)); err != nil {
		return err
	}
	limit := max(broker.DefaultMaxMessageSize, w.maxMessageSize)
	switch e.Kind {
	case model.EffectSendTo:
		if err := model.CheckPlainType(e.Message.Type); err != nil {
			return err
		}
		return model.CheckOutgoing(&e.Message, limit)
	case model.EffectSend:
		if c := w.conversations[e.Conversation]; c != nil && !c.state.CanSend() {
			return broker.ErrConversationEnded.With("conversation %s is in state %s", e.Conversation, c.state)
		}
		if model.SystemType(e.Message.Type) {
			return broker.ErrTypeNotInContract.With("type %q belongs to the system", e.Message.Type)
		}
		return model.CheckOutgoing(&e.Message, limit)
	case model.EffectBegin:
		if err := model.CheckServiceName(e.To); err != nil {
			return err
		}
		return model.CheckLifetime(e.Lifetime)
	case model.EffectEnd, model.EffectCommandEnd:
		return model.CheckEnding(model.Ending{Code: e.Code, Text: e.Text})
	case model.EffectTimer:
		return w.checkTimer(e)
	case model.EffectSignal, model.EffectCancelJob:
		if err := model.CheckID("job id", e.Message.MessageID, model.MaxIDChars); err != nil || e.Kind == model.EffectCancelJob {
			return err
		}
		return model.CheckSignal(broker.JobSignal{Name: e.Text, Body: e.Message.Body}, limit)
	case model.EffectJobResult:
		if len(e.Value) > limit {
			return broker.ErrJobDataSize.With("the result has %d bytes, and a queue takes %d by default", len(e.Value), limit)
		}
	case model.EffectDefer:
		if w.jobs {
			return broker.ErrNotForJobs.With("a job cannot be deferred")
		}
	case model.EffectDeadLetter:
		if unit.Messages[e.Index].Dead != nil {
			return broker.ErrDeadLetterAgain
		}
	}
	return nil
}

func (w *world) checkTimer(e *model.Effect) error {
	if e.Cron == "" {
		if e.After > model.MaxLifetime {
			return broker.ErrTimerValue.With("a timer of %v; use 0s to 2147483647s", e.After)
		}
		return nil
	}
	_, err := cronspec.Parse(e.Cron, e.Zone, w.now)
	if err = cmp.Or(err, cronspec.CheckNew(e.Cron)); err != nil {
		return broker.ErrInvalid.With("%v", err)
	}
	return nil
}

// Peek implements model.Peeker.
func (w *world) Peek(_ context.Context, path string, from int64, limit int) (found []broker.Message, err error) {
	if err := w.refused("queue_peek", path); err != nil {
		return nil, err
	}
	messages, known := w.c.Queues[path]
	if !known {
		return nil, broker.ErrUnknownEntity.With("the case has no messages of %q under queues", path)
	}
	for i := range messages {
		m := messages[i].message()
		m.SequenceNumber = cmp.Or(m.SequenceNumber, int64(i+1))
		if m.SequenceNumber >= from && len(found) < limit {
			found = append(found, m)
		}
	}
	return found, nil
}

// valuesOf merges a state's text and binary values into the broker's form.
func valuesOf(texts State, others map[string]Bytes) map[string][]byte {
	all := make(map[string][]byte, len(texts)+len(others))
	for k, v := range texts {
		all[k] = []byte(v)
	}
	for k, v := range others {
		all[k] = bytes.Clone(v)
	}
	return all
}
