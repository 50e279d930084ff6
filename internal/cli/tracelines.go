package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/tracing"
)

// traceJSON is one line of trace. Depth says below which it is: the last one before it with a smaller depth.
type traceJSON struct {
	Depth    int      `json:"depth"`
	Step     string   `json:"step"` // send, end, timer, attempt, forward, resubmit or message
	Time     api.Time `json:"time"`
	Queue    string   `json:"queue"`
	ID       string   `json:"message_id"`
	Number   int64    `json:"sequence_number"`
	Delivery int      `json:"delivery_count"`
	Outcome  string   `json:"outcome"` // of an attempt
	Status   string   `json:"status"`  // of a message that is still there
	Text     string   `json:"text"`
	Plugin   string   `json:"plugin"`
	TraceID  string   `json:"trace_id"`
	Command  string   `json:"command"`

	what string // for people
}

// lines are the tree of l: sends, the messages that came of them, the attempts at these, and what they sent.
func (l *life) lines() []traceJSON {
	t := traceTree{life: l, done: map[messageKey]bool{}}
	slices.SortStableFunc(l.steps, func(a, b broker.Step) int { return a.At.Compare(b.At) })
	for i := range l.steps {
		if s := &l.steps[i]; s.Kind == broker.StepSend {
			t.send(0, s)
		}
	}
	for i := range l.steps { // what nobody is known to have sent
		if s := &l.steps[i]; s.Kind == broker.StepAttempt && !l.spans[s.Sender] {
			t.message(0, messageKey{s.Queue, s.MessageID})
		}
	}
	for _, key := range l.places() {
		t.message(0, key)
	}
	return t.all
}

// traceTree is the lines so far.
type traceTree struct {
	*life
	all  []traceJSON
	done map[messageKey]bool
}

// send shows a send from outside of a handler, and its messages below.
func (t *traceTree) send(depth int, s *broker.Step) {
	t.all = append(t.all, traceJSON{
		Depth: depth, Step: broker.StepSend, Time: api.Time(s.At), Queue: s.Queue, ID: s.MessageID, Number: s.Number, Outcome: s.Outcome, Text: s.Text,
		TraceID: s.TraceID, what: "sent to " + s.Queue,
	})
	t.sentBy(depth+1, s.SpanID)
	if _, there := t.now[messageKey{s.Queue, s.MessageID}]; there {
		t.message(depth+1, messageKey{s.Queue, s.MessageID})
	}
}

// sentBy shows the messages that a span sent.
func (t *traceTree) sentBy(depth int, span string) {
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == broker.StepAttempt && s.Sender == span {
			t.message(depth, messageKey{s.Queue, s.MessageID})
		}
	}
	for _, key := range t.places() {
		if m := t.now[key]; sentIn(&m, span) {
			t.message(depth, key)
		}
	}
}

// places are the keys of now, in the order of their names.
func (l *life) places() []messageKey {
	return slices.SortedFunc(maps.Keys(l.now), func(a, b messageKey) int {
		return cmp.Or(strings.Compare(a.queue, b.queue), strings.Compare(a.id, b.id))
	})
}

// message shows a message once, the attempts at it, and where it is.
func (t *traceTree) message(depth int, key messageKey) {
	if t.done[key] {
		return
	}
	t.done[key] = true
	m, there := t.now[key]
	line := traceJSON{Depth: depth, Step: "message", Queue: key.queue, ID: key.id, what: fmt.Sprintf("message %s on %s", key.id, key.queue)}
	line.TraceID = t.senderTrace(key)
	if there {
		line.Number, line.Status, line.Time = m.SequenceNumber, string(m.Status), api.Time(m.EnqueuedAt)
		line.Text, line.Command = m.LastError, "parley message show "+shellWord(key.queue)+fmt.Sprint(" ", m.SequenceNumber)
		if m.Dead != nil {
			line.Time, line.Text = api.Time(m.Dead.At), m.Dead.Reason+": "+m.Dead.Description
			line.Command = "parley deadletter resubmit " + shellWord(key.queue) + fmt.Sprint(" ", m.SequenceNumber)
		}
	}
	t.all = append(t.all, line)
	var told route
	found := t.attempts(depth+1, key, &told)
	if !there {
		return
	}
	t.came(depth+1, key, &told, route{m.Properties[broker.PropertyHops], m.Resubmitted})
	if !found {
		t.history(depth+1, key, &m)
	}
}

// senderTrace returns the trace id in the traceparent of a message, or "" if it has none.
func (l *life) senderTrace(key messageKey) string {
	if m, there := l.now[key]; there {
		return tracing.TraceID(m.Properties)
	}
	for i := range l.steps {
		if s := &l.steps[i]; s.Kind == broker.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			return s.Origin
		}
	}
	return ""
}

// route is how a message came to its queue.
type route struct {
	hops        string // how often it was forwarded; "" is never
	resubmitted int64  // the number that it had as a dead letter; 0 is none
}

// came shows what of a route is not told yet.
func (t *traceTree) came(depth int, key messageKey, told *route, now route) {
	line := traceJSON{Depth: depth, Queue: key.queue, ID: key.id, TraceID: t.senderTrace(key)}
	if now.hops != "" && now.hops != told.hops {
		line.Step, line.what = "forward", "forwarded here, hop "+now.hops
		t.all = append(t.all, line)
	}
	if now.resubmitted != 0 && now.resubmitted != told.resubmitted {
		line.Step, line.Number, line.what = "resubmit", now.resubmitted, fmt.Sprint("resubmitted, was dead letter ", now.resubmitted)
		t.all = append(t.all, line)
	}
	*told = now
}

// attempts shows the steps of a message; false when there are none.
func (t *traceTree) attempts(depth int, key messageKey, told *route) (any bool) {
	for i := range t.steps {
		s := &t.steps[i]
		if s.Kind != broker.StepAttempt || s.Queue != key.queue || s.MessageID != key.id {
			continue
		}
		any = true
		t.came(depth, key, told, route{s.Hops, s.Resubmitted})
		text := s.Reason
		if s.Text != "" {
			text += ": " + s.Text
		}
		t.all = append(t.all, traceJSON{
			Depth: depth, Step: broker.StepAttempt, Time: api.Time(s.At), Queue: s.Queue, ID: s.MessageID, Number: s.Number, Delivery: s.Attempt,
			Outcome: s.Outcome, Text: text, Plugin: s.Plugin, TraceID: cmp.Or(s.TraceID, s.Origin), what: fmt.Sprint("attempt ", s.Attempt),
		})
		for _, sent := range s.Sent {
			t.all = append(t.all, traceJSON{
				Depth: depth + 1, Step: cmp.Or(sent.Kind, broker.StepSend), Time: api.Time(s.At), Queue: sent.To, TraceID: s.TraceID, what: caused[sent.Kind] + sent.To,
			})
			t.sentBy(depth+2, sent.SpanID)
		}
	}
	return any
}

// caused says what a handler did, in front of a queue or a conversation.
var caused = map[string]string{"": "sent to ", broker.StepEnd: "ended ", broker.StepTimer: "set the timer of "}

// history shows the failures that a message itself remembers.
func (t *traceTree) history(depth int, key messageKey, m *broker.Message) {
	all := m.Attempts
	if m.Dead != nil {
		all = m.Dead.Attempts
	}
	for i, a := range all {
		t.all = append(t.all, traceJSON{
			Depth: depth, Step: broker.StepAttempt, Time: api.Time(a.At), ID: m.MessageID, Number: m.SequenceNumber, Delivery: m.DeliveryCount - len(all) + i + 1,
			Text: strings.TrimSuffix(a.Outcome+": "+a.Text, ": "), TraceID: cmp.Or(a.TraceID, t.senderTrace(key)), what: "attempt on " + a.Host,
		})
	}
}

// shellWord quotes a path for a shell where it needs that.
func shellWord(path string) string {
	if strings.ContainsAny(path, " $'\"\\*?[]{}()<>|&;#!~`") {
		return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	}
	return path
}
