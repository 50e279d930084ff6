package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// One commit sends this many requests to children, with about this many bytes. The next delivery follows at once.
const (
	requestsPerCommit = 200
	requestBytes      = 1 << 20
)

// A workflow repeats its requests when its children have been silent, because Redis may have lost a start or an answer. The pause grows with the silence.
const (
	minRepeat = 10 * time.Second
	maxRepeat = time.Hour
	minHold   = time.Second // the same for requests that a full or disabled queue rejects
	maxHold   = 30 * time.Second
)

var repeatSuspensions atomic.Int32

// SuspendRepeats keeps this process from repeating requests to children until resume is called. It is for a clock that jumps from
// timer to timer, which would stop at each repeat, on an embedded server, which loses no request.
func SuspendRepeats() (resume func()) {
	repeatSuspensions.Add(1)
	return func() { repeatSuspensions.Add(-1) }
}

// sinceProperty says when a start that may be a repeat was recorded. A queue that was created later fails the call, and does not run the child again.
const sinceProperty = "parley.since"

// untiedProperty has a child run the deployed version, and not its parent's.
const untiedProperty = "parley.untied"

const defaultPriority = 5

func (d *delivery) childBackoff(least, most time.Duration) int64 {
	now := d.now()
	return now + min(max(now-d.journal.LastChildAt, least.Milliseconds()), most.Milliseconds())
}

// noteRejections makes the round of requests go back to a child that its queue did not take, and returns the queue's words.
func (d *delivery) noteRejections() (why string) {
	for i := range d.mail {
		if n := d.journal.Children[d.mail[i].ID]; d.mail[i].Kind == model.MailRejected && n != 0 {
			d.position.Sent, d.position.HoldUntil, why = min(d.position.Sent, n-1), d.childBackoff(minHold, maxHold), string(d.mail[i].Data)
		}
	}
	return why
}

// cancelChildren records the cancels that are new, and makes the round of requests go back to them.
func (d *delivery) cancelChildren(calls []int) {
	j := d.journal
	for _, n := range calls {
		isOpenChild := n >= 1 && n <= len(j.Commands) && j.Command(n).Kind == journal.KindChild && j.IsOpen(n)
		if isOpenChild && !j.Cancelled[n] {
			j.Add(journal.Entry{Kind: journal.KindCancelChild, Command: n, At: d.now()})
			d.position.Sent, d.position.HoldUntil = min(d.position.Sent, n-1), 0
		}
	}
}

// requestChildren continues the round of requests to the open children: starts, or cancels once the function has ended. It returns when to go on.
func (d *delivery) requestChildren() (requests []model.Effect, wake int64) {
	j, p, now := d.journal, &d.position, d.now()
	switch {
	case len(j.Children) == 0:
		*p = journal.Position{Sent: len(j.Commands)}
		return nil, 0
	case j.End >= j.Stored && j.End != 0:
		p.Sent, p.HoldUntil = 0, 0
	case p.RepeatAt != 0 && p.RepeatAt <= d.seen && p.Sent == j.StoredCommands:
		p.Sent, p.RepeatAt = 0, 0
	}
	if p.HoldUntil > now {
		return nil, p.HoldUntil
	}
	for size := 0; p.Sent < len(j.Commands); p.Sent++ {
		if len(requests) == requestsPerCommit || size >= requestBytes {
			return requests, journal.AtOnce
		}
		if n := p.Sent + 1; j.Command(n).Kind == journal.KindChild && j.IsOpen(n) {
			request := d.request(n)
			if request.Text != model.ChildCancel && request.Queue == d.Queue && !SharesVersion(j.Journal, n) {
				request.Message.Properties[untiedProperty] = "1" // only now, since checkCommands rejects the system's properties
			}
			requests, size = append(requests, request), size+len(j.Command(n).Data)
		}
	}
	if p.HoldUntil = 0; len(requests) > 0 || j.LastChildAt >= p.RepeatAt-minRepeat.Milliseconds() {
		p.RepeatAt = d.childBackoff(minRepeat, maxRepeat)
	}
	if d.engine.Test != nil || repeatSuspensions.Load() > 0 {
		return requests, 0
	}
	return requests, p.RepeatAt
}

// request has the same id and uid every time. A child has its parent's priority and properties, and so its fairness key.
func (d *delivery) request(n int) model.Effect {
	j, parent := d.journal, &d.Unit.Messages[0]
	e := model.Effect{Kind: model.EffectChild, From: d.Queue, Queue: j.Command(n).Queue(), Text: model.ChildCancel, UID: broker.DeriveUID(j.Key(n), "child")}
	if e.Message.MessageID = j.ChildID(n); j.End != 0 || j.Cancelled[n] {
		return e
	}
	e.Text, e.Message.Body = model.ChildStart, j.Command(n).Data
	if j.Command(n).AwaitsRetry() {
		e.Text = model.ChildWait
	}
	e.Message.Properties, e.Message.PropertyTypes = map[string]string{}, parent.PropertyTypes
	for name, value := range parent.Properties {
		if !broker.SystemProperty(name) && !broker.TraceProperty(name) {
			e.Message.Properties[name] = value
		}
	}
	if parent.Priority != defaultPriority {
		e.Message.Priority = parent.Priority
	}
	if j.ChildOptions[n] != nil {
		optionsOfChild(j.Journal, n).applyTo(&e.Message)
	}
	if n <= j.StoredCommands {
		e.Message.Properties[sinceProperty] = strconv.FormatInt(j.Command(n).At, 10)
	}
	return e
}

// optionsOfChild is for the open child of command n.
func optionsOfChild(j *journal.Journal, n int) *childOptions {
	o := new(childOptions)
	if data := j.ChildOptions[n]; data != nil {
		_ = json.Unmarshal(data, o) // record wrote it
	}
	return o
}

// applyTo puts a child's own properties over those that it inherits.
func (o *childOptions) applyTo(m *broker.Outgoing) {
	m.Type, m.PropertyTypes = o.Type, maps.Clone(m.PropertyTypes)
	m.Priority = cmp.Or(o.Priority, m.Priority)
	for name, value := range o.Properties {
		m.Properties[name] = value
		delete(m.PropertyTypes, name)
		if typed := o.PropertyTypes[name]; typed != broker.PropertyText {
			if parsed, err := typed.Value(value); err != nil || m.SetProperty(name, parsed) != nil {
				journal.PutLazily(&m.PropertyTypes, name, typed) // for the broker's check to reject
			}
		}
	}
}

// checkCommands rejects new commands that the broker would never take: a child for a queue without jobs, or data above a queue's max_message_size.
func (d *delivery) checkCommands(ctx context.Context) error {
	j := d.journal
	for n := j.StoredCommands + 1; n <= len(j.Commands); n++ {
		var err error
		e := j.Command(n)
		switch {
		case e.Kind == journal.KindChild && j.End == 0:
			err = d.Check(ctx, new(d.request(n)))
		case e.Kind == journal.KindStep && e.IsDialog() && j.End == 0:
			_, err = d.checkDialogStep(ctx, n)
		case e.Kind == journal.KindReturn || e.Kind == journal.KindRestart:
			err = d.checkResult(ctx, e.Data)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", e, err)
		}
	}
	return nil
}

func (d *delivery) checkResult(ctx context.Context, result []byte) error {
	return d.Check(ctx, &model.Effect{Kind: model.EffectJobResult, Queue: d.Queue, Value: result})
}
