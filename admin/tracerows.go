package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/model/sbxml"
	"parley/internal/text/english"
)

// rows flattens the tree of sends, their messages, the attempts at these, and what those sent.
func (t *trace) rows() []api.TraceStep {
	tree := traceTree{trace: t, done: map[messageKey]bool{}}
	slices.SortStableFunc(t.steps, func(a, b broker.Step) int { return a.At.Compare(b.At) })
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == model.StepSend {
			tree.send(0, s)
		}
	}
	for i := range t.steps { // what nobody is known to have sent
		if s := &t.steps[i]; s.Kind != model.StepSend && !t.sendSpans[s.Sender] {
			tree.messageOf(0, s)
		}
	}
	for _, key := range t.storedKeys() {
		tree.message(0, key)
	}
	return tree.all
}

// traceTree collects the rows.
type traceTree struct {
	*trace
	all  []api.TraceStep
	done map[messageKey]bool
}

// send shows a send from outside of a handler, and its messages below.
func (t *traceTree) send(depth int, s *broker.Step) {
	t.all = append(t.all, api.TraceStep{
		Depth: depth, Step: model.StepSend, Time: api.Time(s.At), Queue: s.Queue, ID: s.MessageID, Number: s.Number, Outcome: s.Outcome, Text: s.Text,
		TraceID: s.TraceID, Duration: s.Took, Summary: "sent to " + cmp.Or(s.Service, s.Queue), ConversationHandle: s.Conversation,
	})
	t.sentBy(depth+1, s.SpanID)
	if _, there := t.stored[messageKey{s.Queue, s.MessageID}]; there {
		t.message(depth+1, messageKey{s.Queue, s.MessageID})
	}
}

// sentBy shows the messages that a span sent.
func (t *traceTree) sentBy(depth int, span string) {
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind != model.StepSend && s.Sender == span {
			t.messageOf(depth, s)
		}
	}
	for _, key := range t.storedKeys() {
		if slices.ContainsFunc(t.stored[key], func(m broker.Message) bool { return sentInSpan(&m, span) }) {
			t.message(depth, key)
		}
	}
}

// messageOf shows the message of an attempt, or one that a topic has dropped.
func (t *traceTree) messageOf(depth int, s *broker.Step) {
	if s.Kind != model.StepUnrouted {
		t.message(depth, messageKey{s.Queue, s.MessageID})
		return
	}
	line := api.TraceStep{Depth: depth, Step: "message", Time: api.Time(s.At), Queue: s.Queue, ID: s.MessageID, TraceID: s.Origin, Outcome: s.Kind, Text: "no subscription selected it"}
	line.Summary = messageSummary(&line)
	t.all = append(t.all, line)
}

// storedKeys are sorted by queue and id.
func (t *trace) storedKeys() []messageKey {
	return slices.SortedFunc(maps.Keys(t.stored), func(a, b messageKey) int {
		return cmp.Or(strings.Compare(a.queue, b.queue), strings.Compare(a.id, b.id))
	})
}

// message shows each message of an id once, the attempts at it, and where it is.
func (t *traceTree) message(depth int, key messageKey) {
	if t.done[key] {
		return
	}
	t.done[key] = true
	runs, jobs := t.runsOf(key), t.jobs[key]
	showJobsBefore := func(uid string) { // those that have left no attempt and no message
		for len(jobs) > 0 && (uid == "" || slices.ContainsFunc(jobs[:len(jobs)-1], func(job api.Job) bool { return job.UID == uid })) {
			if oldest := &jobs[len(jobs)-1]; !slices.ContainsFunc(runs, func(r *run) bool { return r.jobUID == oldest.UID }) {
				t.all = append(t.all, jobRow(depth, oldest))
			}
			jobs = jobs[:len(jobs)-1]
		}
	}
	for _, r := range runs {
		if r.jobUID != "" {
			showJobsBefore(r.jobUID)
		}
		t.run(depth, key, r)
	}
	showJobsBefore("")
}

func (t *traceTree) run(depth int, key messageKey, r *run) {
	m := r.stored
	line := api.TraceStep{Depth: depth, Step: "message", Queue: key.queue, ID: key.id, JobUID: r.jobUID}
	line.TraceID, line.ConversationHandle = t.senderTrace(key), t.conversationOf(key)
	line.MessageType, line.ErrorCode = t.typeOf(key)
	line.Summary = messageSummary(&line)
	if m == nil {
		line.Outcome, line.Text = endingOf(r.attempts[len(r.attempts)-1])
	} else {
		line.Number, line.Status, line.Time = m.SequenceNumber, string(m.Status), api.Time(m.EnqueuedAt)
		line.Text, line.Command = m.LastError, english.Command("message show %s %s", key.queue, m.SequenceNumber)
		if m.Dead != nil {
			line.Time, line.Text = api.Time(m.Dead.At), m.Dead.Reason+": "+m.Dead.Description
			line.Command = english.Command("deadletter resubmit %s %s", key.queue, m.SequenceNumber)
		}
	}
	if at := slices.IndexFunc(t.jobs[key], func(job api.Job) bool { return job.UID == r.jobUID }); at >= 0 {
		switch job := t.jobs[key][at].Stored; {
		case m == nil:
			line.Outcome, line.Text = string(job.Status), stateOf(job)
			if r.goesOn() { // its later steps were not sampled
				line.Time = api.Time(job.FinishedAt)
			}
		case job.Status == broker.JobWaiting: // its message is only scheduled
			line.Status, line.Text = string(job.Status), stateOf(job)
		}
	}
	t.all = append(t.all, line)
	var shown route
	t.attempts(depth+1, key, r.attempts, &shown)
	if m == nil {
		return
	}
	t.addRoute(depth+1, key, &shown, route{m.Properties[model.PropertyHops], m.Resubmitted})
	if len(r.attempts) == 0 {
		t.history(depth+1, key, m)
	}
}

// senderTrace returns the trace id in the traceparent of a message, or "" if it has none.
func (t *trace) senderTrace(key messageKey) string {
	if stored := t.stored[key]; len(stored) > 0 {
		return convert.TraceID(&stored[0])
	}
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == model.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			return s.Origin
		}
	}
	return ""
}

// conversationOf returns the handle on which a message came, or "".
func (t *trace) conversationOf(key messageKey) string {
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == model.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			return s.Conversation
		}
	}
	return t.firstStored(key).Conversation
}

func (t *trace) firstStored(key messageKey) (m broker.Message) {
	if stored := t.stored[key]; len(stored) > 0 {
		m = stored[0]
	}
	return m
}

// typeOf returns the type of a message unless that is DEFAULT, and the code of an Error.
func (t *trace) typeOf(key messageKey) (messageType string, errorCode int) {
	m := t.firstStored(key)
	if messageType = m.Type; m.Kind == broker.KindError {
		errorCode, _, _ = sbxml.Parse(m.Body) // 0 if the search has left out its body
	}
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == model.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			messageType, errorCode = cmp.Or(messageType, s.MessageType), cmp.Or(errorCode, s.ErrorCode)
		}
	}
	return unlessDefault(messageType), errorCode
}

// route is how a message came to its queue.
type route struct {
	hops        string // how often it was forwarded; "" is never
	resubmitted int64  // the number that it had as a dead letter; 0 is none
}

// addRoute adds rows for the forwards and resubmits that have none yet.
func (t *traceTree) addRoute(depth int, key messageKey, shown *route, now route) {
	line := api.TraceStep{Depth: depth, Queue: key.queue, ID: key.id, TraceID: t.senderTrace(key)}
	if now.hops != "" && now.hops != shown.hops {
		line.Step, line.Summary = "forward", "forwarded here, hop "+now.hops
		t.all = append(t.all, line)
	}
	if now.resubmitted != 0 && now.resubmitted != shown.resubmitted {
		line.Step, line.Number, line.Summary = "resubmit", now.resubmitted, fmt.Sprint("resubmitted, was dead letter ", now.resubmitted)
		t.all = append(t.all, line)
	}
	*shown = now
}

// attempts shows the steps of a message.
func (t *traceTree) attempts(depth int, key messageKey, steps []*broker.Step, shown *route) {
	var previous *broker.Step
	for _, s := range steps {
		t.addRoute(depth, key, shown, route{s.Hops, s.Resubmitted})
		text := s.Reason
		if s.Text != "" {
			text += ": " + s.Text
		}
		t.all = append(t.all, api.TraceStep{
			Depth: depth, Step: model.StepAttempt, Time: api.Time(s.At), Queue: s.Queue, ID: s.MessageID, Number: s.Number, Delivery: s.Attempt,
			Outcome: s.Outcome, Text: text, Plugin: s.Plugin, Duration: s.Took, TraceID: cmp.Or(s.TraceID, s.Origin), Summary: attemptSummary(s, previous),
			MessageType: unlessDefault(s.MessageType), ErrorCode: s.ErrorCode, Wait: s.Waited.Seconds(),
			LoadWait: api.LoadWait{Loading: s.Loading.Seconds(), SinceLoad: s.SinceLoad.Seconds()},
		})
		previous = s
		for _, sent := range s.Sent {
			row := api.TraceStep{
				Depth: depth + 1, Step: cmp.Or(sent.Kind, model.StepSend), Time: api.Time(s.At), Queue: sent.To, TraceID: s.TraceID, Summary: effectSummary(sent),
				MessageType: unlessDefault(sent.MessageType), ErrorCode: sent.ErrorCode,
			}
			if looksLikeHandle(sent.To) {
				row.ConversationHandle = sent.To
			}
			t.all = append(t.all, row)
			t.sentBy(depth+2, sent.SpanID)
		}
	}
}

// history shows the failures that a message itself remembers.
func (t *traceTree) history(depth int, key messageKey, m *broker.Message) {
	all := m.Attempts
	if m.Dead != nil {
		all = m.Dead.Attempts
	}
	for i, a := range all {
		t.all = append(t.all, api.TraceStep{
			Depth: depth, Step: model.StepAttempt, Time: api.Time(a.At), ID: m.MessageID, Number: m.SequenceNumber, Delivery: m.DeliveryCount - len(all) + i + 1,
			Text: strings.TrimSuffix(a.Outcome+": "+a.Text, ": "), TraceID: cmp.Or(a.TraceID, t.senderTrace(key)), Summary: "attempt on " + a.Host,
		})
	}
}
