package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/text/english"
	"parley/server/console/internal/view"
)

// How much one page reads to find the messages in a state, or those that match a condition.
const (
	maxPeeked      = 2000
	maxPeekedBytes = 8 << 20
)

type queuePage struct {
	*queueRow
	Tab      string
	Topic    string // of a subscription
	Recovery *recovery
	Charts   []view.Chart
	States   []stateTab
	Messages []messageRow
	Next     int64 // where the next page starts; 0 after the last
	Settings []broker.Setting
}

type stateTab struct {
	State string
	Count int64
}

// messageRow is a message in a list. It does not keep the body.
type messageRow struct {
	Seq                       int64
	ID, Type, Status, Preview string
	LastError                 string
	Deliveries                int
	Enqueued, Due             api.Time
}

// recovery is what the page of a queue that is OFF offers.
type recovery struct {
	*broker.Disabled
	Message *api.Message // nil once it has been removed
}

// IsOfWorkflow reports whether the message belongs to a workflow's dialog.
func (r *recovery) IsOfWorkflow() bool { return jobview.IsWorkflowService(r.Message.FarServiceName) }

// IsError reports whether the message is a dialog's Error.
func (r *recovery) IsError() bool { return r.Message.Stored.Kind == broker.KindError }

func showQueue(v *visit) error {
	name, tab := broker.ParsePath(v.Param("name")).Entity, v.Param("tab")
	q, err := v.admin.Queue(v.ctx, name)
	if err != nil {
		return err
	}
	if q.Info.Topic != nil && tab != "send" {
		return v.redirect(v.url("topic", "name", name))
	}
	asksForMessages := cmp.Or(v.Param("state"), v.Param("where"), v.Param("from"), v.Param("span")) != ""
	if tab == "" && q.Info.Jobs.On() && !asksForMessages {
		return v.redirect(v.url("queue/jobs", "name", name))
	}
	tab = cmp.Or(tab, "messages")
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	p := queuePage{queueRow: newQueueRow(&q, s.monitors[name]), Tab: tab}
	p.Topic, _, _ = broker.SplitSubscription(name)
	switch tab {
	case "messages":
		err = v.fillMessages(&p)
	case "settings":
		p.Settings = slices.DeleteFunc(q.Info.Words(), func(s broker.Setting) bool { return s.Value == "" })
	case "send":
		err = v.checkSends(name)
	default:
		err = broker.ErrInvalid.With("tab must be messages, send or settings")
	}
	if err != nil {
		return err
	}
	return v.render("queue", "queues", name, p)
}

func (v *visit) fillMessages(p *queuePage) (err error) {
	if p.Recovery, err = v.recovery(p.Queue); err != nil {
		return err
	}
	if p.Charts, err = v.charts([]string{p.Name}); err != nil {
		return err
	}
	waits, err := v.waitChart(p.Name)
	if err != nil {
		return err
	}
	p.Charts = append(p.Charts, waits)
	n := p.Counts
	p.States = []stateTab{
		{"", p.Backlog + n.Scheduled + n.Deferred}, {"ready", n.Ready}, {"locked", n.Locked}, {"retrying", n.Retrying}, {"scheduled", n.Scheduled}, {"deferred", n.Deferred},
	}
	if p.Info.Jobs.On() { // a job cannot be deferred
		p.States = p.States[:len(p.States)-1]
	}
	state := slices.IndexFunc(p.States, func(t stateTab) bool { return t.State == v.Param("state") })
	if state < 0 {
		return broker.ErrInvalid.With("state must be ready, locked, retrying, scheduled or deferred")
	}
	matcher, err := api.Condition{Where: strings.TrimSpace(v.Param("where"))}.Compile()
	if err != nil {
		v.reject(err)
		return nil
	}
	if p.States[state].Count == 0 {
		return nil
	}
	return v.peekMessages(p, p.States[state], matcher)
}

// peekMessages fills one page. It locks nothing and counts no delivery.
func (v *visit) peekMessages(p *queuePage, tab stateTab, matcher *api.Matcher) error {
	from, err := v.number("from")
	if err != nil {
		return err
	}
	limit := maxPeeked
	if tab.State == "" && matcher.Func() == nil {
		limit = pageSize
	}
	peeked, bytes, inState := 0, 0, int64(0)
	_, err = v.admin.PeekEach(v.ctx, api.PeekRequest{Path: p.Name, From: from, Max: limit + 1}, func(m api.Message) bool {
		if len(p.Messages) == pageSize || peeked == limit || bytes > maxPeekedBytes {
			p.Next = m.SequenceNumber
			return false
		}
		peeked, bytes = peeked+1, bytes+len(m.Bytes())
		if tab.State != "" && m.Status != tab.State {
			return true
		}
		if matcher.Match(m.Stored) {
			if m.Stored.WaitsWithoutDeadline() {
				m.Status = string(broker.JobWaiting)
			}
			p.Messages = append(p.Messages, messageRow{
				Seq: m.SequenceNumber, ID: m.MessageID, Type: m.MessageType, Status: m.Status, Preview: view.Preview(m.Bytes()),
				LastError: english.Truncate(m.LastError, 300), Deliveries: m.DeliveryCount, Enqueued: m.EnqueuedTime, Due: m.ScheduledTime,
			})
		}
		inState++
		return tab.State == "" || inState < tab.Count
	})
	return err
}

// recovery returns nil unless a poison message has turned q OFF.
func (v *visit) recovery(q *api.Queue) (*recovery, error) {
	if q.Info.Status != broker.QueueOff {
		return nil, nil
	}
	r := &recovery{Disabled: q.Info.Disabled}
	if r.Disabled == nil {
		r.Disabled = &broker.Disabled{}
	}
	seq := r.SequenceNumber
	m, err := v.admin.Message(v.ctx, q.Name, seq)
	if errors.Is(err, broker.ErrUnknownMessage) {
		return r, nil
	}
	r.Message = &m
	return r, err
}

func setQueueStatus(v *visit) error {
	name, status := v.Param("name"), broker.QueueStatus(v.Param("status"))
	q, err := v.admin.Queue(v.ctx, name)
	if err != nil {
		return err
	}
	if seen := v.Param("seen"); seen != "" && seen != q.Status { // a pause would replace the record of a poison message, for one
		return broker.ErrJobStatus.With("the status of %s has changed since you looked, so it stays %s", name, q.Status)
	}
	if _, err := v.admin.SetQueueStatus(v.ctx, name, status); err != nil {
		return err
	}
	if status == broker.QueueActive {
		return v.done(v.queueURL(name), name+" is ON.")
	}
	return v.done(v.queueURL(name), fmt.Sprintf("%s is now %s.", name, strings.ReplaceAll(string(status), "_", " ")))
}

func sendMessage(v *visit) error {
	name := v.Param("name")
	if err := v.checkSends(name); err != nil {
		return err
	}
	m, err := v.outgoing()
	if err != nil {
		return err
	}
	if v.Param("job") != "" {
		return v.startJob(name, m)
	}
	receipt, err := v.admin.SendCopies(v.ctx, api.SendCopiesRequest{Queue: name, Message: m, Count: 1})
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Sent message %d with the id %s.", receipt.SequenceNumber, receipt.MessageID)
	if receipt.Duplicate {
		text = fmt.Sprintf("%s has already had a message with the id %s, and dropped this one.", name, receipt.MessageID)
	} else if receipt.Unrouted {
		text += " No subscription selected it, so the topic dropped it."
	}
	return v.done(v.url("queue", "name", name, "tab", "send"), text)
}

func (v *visit) startJob(queue string, m api.Outgoing) error {
	job, err := v.admin.StartJobWith(v.ctx, queue, api.SendOptions{}, m)
	if err != nil {
		return err
	}
	text := "Started the job."
	if job.Duplicate {
		text = "This job already has the id, so no other was started."
	}
	return v.done(v.jobURL(queue, job.ID, job.UID), text)
}
