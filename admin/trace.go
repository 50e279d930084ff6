package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// Bounds of a trace.
const (
	tracePage       = 100 // messages per peek
	maxFoundInQueue = 100
	// Message ids have no index. Unless the request names the queue, a search reads this much at each end of each queue and DLQ.
	searchedMessages = 2000
	searchedBytes    = 32 << 20
)

// Trace returns the sends and attempts of a message or a trace, what its handlers sent, and where those messages are now. It returns
// broker.ErrUnknownMessage if nothing is known. visible, unless nil, restricts it to some queues.
func (a *Admin) Trace(ctx context.Context, req api.TraceRequest, visible func(queue string) bool) ([]api.TraceStep, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	if req.ID == "" {
		return nil, broker.ErrInvalid.With("a trace needs a message id or a trace id")
	}
	if req.SequenceNumber != 0 && req.Queue == "" {
		return nil, broker.ErrInvalid.With("a sequence number needs its queue")
	}
	sees := func(queue string) bool { return principal(ctx).InScope(queue) && (visible == nil || visible(queue)) }
	t := &trace{
		Admin: a, id: req.ID, visible: sees,
		stored: map[messageKey][]broker.Message{}, sendSpans: map[string]bool{}, senderSpans: map[string]bool{}, messages: map[messageKey]bool{},
	}
	if req.SequenceNumber == 0 {
		t.only = broker.ParsePath(req.Queue).Entity
	}
	if err := t.gather(ctx, &req); err != nil {
		return nil, err
	}
	if len(t.steps) == 0 && len(t.stored) == 0 {
		if rows, err := t.jobRows(ctx); err != nil || len(rows) > 0 {
			return rows, err
		}
		return nil, t.notFound()
	}
	t.nameServices(ctx)
	if err := t.findJobs(ctx); err != nil {
		return nil, err
	}
	rows := t.rows()
	if err := a.addFailures(ctx, rows); err != nil {
		return nil, err
	}
	return a.withSpans(ctx, rows)
}

func (t *trace) notFound() error {
	if t.partial != "" {
		return broker.ErrUnknownMessage.With("nothing is known of %s, but long queues such as %q were searched only at both ends; name a queue to search all of it",
			t.id, t.partial).WithHint(" (--queue)")
	}
	if handle, _, isNumbered := strings.Cut(t.id, "/"); isNumbered && looksLikeHandle(handle) {
		return broker.ErrUnknownMessage.With("nothing is known of %s. A message on a conversation has another id at its receiver than in its sender's receipt", t.id).
			WithHint("; %s lists those that wait", english.Command("dialog show %s", handle))
	}
	return broker.ErrUnknownMessage.With("nothing is known of %s. A message leaves no record if it commits quickly and unsampled, and none for more than 24 hours", t.id).
		WithHint("; parley trace --help says what is kept")
}

// trace collects what is known about causally related messages.
type trace struct {
	*Admin
	id      string // of a message or a trace
	visible func(queue string) bool
	only    string // the queue to search in full; "" for the ends of all
	partial string // a queue that was not searched in full
	steps   []broker.Step
	stored  map[messageKey][]broker.Message // the messages that are still in a queue or DLQ, by their numbers

	sendSpans   map[string]bool // the spans of sends among steps
	senderSpans map[string]bool // the spans that sent the messages of attempts among steps
	messages    map[messageKey]bool
	jobs        map[messageKey][]api.Job // those that have had the id, newest first
}

// messageKey identifies a message across resubmits, which change its sequence number.
type messageKey struct{ queue, id string }

// gather finds the steps that belong to the id, transitively, and then their messages.
func (t *trace) gather(ctx context.Context, req *api.TraceRequest) error {
	since := time.Now().Add(-model.KeptFor)
	for found := -1; found < len(t.steps); {
		found, t.steps = len(t.steps), t.steps[:0]
		err := t.broker.Steps(ctx, since, func(s *broker.Step) bool {
			if own := t.concerned(s); len(own) > 0 && t.sees(s.Queue) {
				for i := range own {
					t.add(&own[i])
				}
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	if err := t.addRecorded(ctx, req); err != nil {
		return err
	}
	if req.Queue != "" && t.sees(req.Queue) {
		if err := t.locate(ctx, messageKey{req.Queue, req.ID}, req.SequenceNumber); err != nil {
			return err
		}
	}
	if len(t.steps) == 0 && len(t.stored) == 0 {
		return t.search(ctx)
	}
	for _, s := range t.steps {
		if err := t.locate(ctx, messageKey{s.Queue, s.MessageID}, s.Number); err != nil {
			return err
		}
		for _, sent := range s.Sent {
			if err := t.locateSent(ctx, sent); err != nil {
				return err
			}
		}
	}
	if err := t.searchForLater(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(t.steps, func(s broker.Step) bool { return s.Origin == t.id && !t.sendSpans[s.Sender] }) {
		return t.search(ctx) // the sender recorded no step, so other messages of its trace may wait without any
	}
	return nil
}

func (t *trace) sees(path string) bool { return t.visible(broker.ParsePath(path).Entity) }

// concerned returns a copy of s for each of its messages that belongs to the id. The first has what the attempt sent.
func (t *trace) concerned(s *broker.Step) (own []broker.Step) {
	if t.isOfKnownMessage(s) {
		own = append(own, *s)
	}
	for _, m := range s.Batch {
		other := *s
		other.MessageID, other.Number, other.Resubmitted, other.Origin, other.Sender = m.MessageID, m.Number, m.Resubmitted, m.Origin, m.Sender
		other.Waited = cmp.Or(m.Waited, s.Waited)
		other.Loading = min(s.Loading, other.Waited)
		if m.Outcome != "" {
			other.Outcome, other.Reason, other.Text = m.Outcome, m.Reason, m.Text
		}
		if len(own) > 0 {
			other.Sent = nil
		}
		if t.isOfKnownMessage(&other) {
			own = append(own, other)
		}
	}
	if own == nil && t.isRelated(s) {
		own = append(own, *s)
	}
	return own
}

// isOfKnownMessage reports whether the message of s has the id, has another step that belongs to it, or was sent by one.
func (t *trace) isOfKnownMessage(s *broker.Step) bool {
	return s.MessageID == t.id || s.Origin == t.id || s.MessageID != "" && t.messages[messageKey{s.Queue, s.MessageID}] || s.Sender != "" && t.sendSpans[s.Sender]
}

// isRelated reports whether s is in the trace of the id, or has sent a message that belongs to it.
func (t *trace) isRelated(s *broker.Step) bool {
	if s.TraceID == t.id || s.Kind == model.StepSend && t.senderSpans[s.SpanID] {
		return true
	}
	return slices.ContainsFunc(s.Sent, func(sent broker.SentStep) bool { return t.senderSpans[sent.SpanID] })
}

func (t *trace) add(s *broker.Step) {
	s.Sent = slices.DeleteFunc(s.Sent, func(sent broker.SentStep) bool { return !looksLikeHandle(sent.To) && !t.sees(sent.To) })
	t.steps = append(t.steps, *s)
	if s.Sender != "" && s.Kind != model.StepSend {
		t.senderSpans[s.Sender] = true
	}
	if s.Kind == model.StepSend {
		t.sendSpans[s.SpanID] = true
	} else if s.MessageID != "" {
		t.messages[messageKey{s.Queue, s.MessageID}] = true
	}
	for _, sent := range s.Sent {
		t.sendSpans[sent.SpanID] = true
	}
}

// nameServices looks up the far services that attempts did not know, because they had neither begun the conversation nor received on it.
func (t *trace) nameServices(ctx context.Context) {
	services := map[string]string{}
	for i := range t.steps {
		for k := range t.steps[i].Sent {
			sent := &t.steps[i].Sent[k]
			known, isKnown := services[sent.To]
			if !isKnown && sent.Service == "" && looksLikeHandle(sent.To) {
				endpoint, _ := t.broker.Endpoint(ctx, sent.To) // one that is gone is shown by its handle
				known = endpoint.FarService
			}
			sent.Service = cmp.Or(sent.Service, known)
			services[sent.To] = sent.Service
		}
	}
}

// locate checks whether a message is still in its queue or its DLQ. One of a deleted queue, or of a topic, is nowhere.
func (t *trace) locate(ctx context.Context, key messageKey, seq int64) error {
	if t.hasStored(key, seq) || seq == 0 || looksLikeHandle(key.queue) {
		return nil
	}
	for _, read := range []func(context.Context, string, int64, int) ([]broker.Message, error){t.broker.Peek, t.broker.List} {
		found, err := read(ctx, key.queue, seq, 1)
		if err != nil {
			return ifUnreachable(err)
		}
		if len(found) > 0 && found[0].SequenceNumber == seq {
			if found[0].MessageID == key.id {
				t.keep(key, &found[0])
			}
			break
		}
	}
	return nil
}

func (t *trace) hasStored(key messageKey, seq int64) bool {
	return slices.ContainsFunc(t.stored[key], func(m broker.Message) bool { return m.SequenceNumber == seq })
}

func (t *trace) keep(key messageKey, m *broker.Message) {
	if !t.hasStored(key, m.SequenceNumber) {
		t.stored[key] = append(t.stored[key], *m)
		slices.SortFunc(t.stored[key], func(a, b broker.Message) int { return cmp.Compare(a.SequenceNumber, b.SequenceNumber) })
	}
}

func ifUnreachable(err error) error {
	if broker.ExitCode(err) == broker.ExitUnreachable {
		return err
	}
	return nil
}

// locateSent looks for a message that a handler sent and nobody has attempted yet, among the first messages of its target.
func (t *trace) locateSent(ctx context.Context, sent broker.SentStep) error {
	if looksLikeHandle(sent.To) || slices.ContainsFunc(t.steps, func(s broker.Step) bool { return s.Sender == sent.SpanID }) {
		return nil
	}
	return ifUnreachable(t.broker.PeekEach(ctx, sent.To, 0, tracePage, func(m *broker.Message) bool {
		if sentInSpan(m, sent.SpanID) {
			t.keep(messageKey{sent.To, m.MessageID}, m)
		}
		return true
	}))
}

func sentInSpan(m *broker.Message, span string) bool {
	return span != "" && strings.Contains(m.Properties[broker.PropertyTraceparent], "-"+span+"-")
}

// looksLikeHandle tells a conversation from a queue as the target of a send.
func looksLikeHandle(to string) bool { return len(to) == 36 && strings.Count(to, "-") == 4 }

// search scans all queues for a message without steps: one that never failed, or did so long ago.
func (t *trace) search(ctx context.Context) error {
	if t.only != "" && t.visible(t.only) {
		return t.searchQueue(ctx, t.only)
	}
	queues, err := t.broker.QueueNames(ctx)
	if err != nil {
		return err
	}
	for _, queue := range queues {
		if t.only != "" || !t.visible(queue) {
			continue
		}
		if err := t.searchQueue(ctx, queue); err != nil {
			return err
		}
	}
	return nil
}

func (t *trace) searchQueue(ctx context.Context, queue string) error {
	for _, dead := range []bool{false, true} {
		next, err := t.searchFrom(ctx, queue, dead, 0)
		if err != nil {
			return err
		}
		if next == 0 {
			continue
		}
		end, err := t.broker.PlanPurge(ctx, queue) // it only reads, and has the last sequence number
		if err != nil {
			return err
		}
		newest := max(next, end.Last-searchedMessages+1)
		rest, err := t.searchFrom(ctx, queue, dead, newest)
		if err != nil {
			return err
		}
		if newest > next || rest != 0 {
			t.partial = queue
		}
	}
	return nil
}

// searchFrom searches a queue or its DLQ from a sequence number on. If it reaches its limit, it returns the number that comes next.
func (t *trace) searchFrom(ctx context.Context, queue string, dead bool, from int64) (next int64, err error) {
	found, seen, bytes := 0, 0, 0
	visit := func(m *broker.Message) bool {
		if t.only == "" && (seen == searchedMessages || bytes > searchedBytes) {
			next = m.SequenceNumber
			return false
		}
		if m.MessageID == t.id || len(t.id) == 32 && strings.Contains(m.Properties[broker.PropertyTraceparent], t.id) {
			t.keep(messageKey{queue, m.MessageID}, m)
			found++
		}
		from, seen, bytes = m.SequenceNumber+1, seen+1, bytes+len(m.Body)
		return found < maxFoundInQueue
	}
	if dead {
		err = t.broker.WalkDead(ctx, queue, model.DeadLetterWalk{From: from}, visit)
		return next, err
	}
	for before := -tracePage; err == nil && next == 0 && found < maxFoundInQueue && seen == before+tracePage; {
		before = seen
		err = t.broker.PeekEach(ctx, queue, from, tracePage, visit)
	}
	return next, err
}
