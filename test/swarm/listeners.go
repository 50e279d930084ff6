package main

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/test/swarm/internal/program"
)

// listener is a workflow whose signals come with its start, from a webhook or as the effects of other jobs, often before
// it exists. It awaits each without a timeout, and nobody repeats one. So a lost signal strands it, and a doubled one is
// heard twice or becomes a dead letter. It also gets signals that it never awaits, before or after its end.
type listener struct {
	*client
	signals  []request // all of them
	webhooks []request
	carriers []*client // their jobs have a signal or the cancel as an effect
}

const (
	listenedSignal = "event"
	ignoredSignal  = "noise"
)

func (p *plan) drawListeners(d dice) {
	for n := d.between(3, 6); p.has["early-signals"] && n > 0; n-- {
		p.drawListener(d, pick(d, p.all(workflowQueue)...))
	}
}

func (p *plan) drawListener(d dice, q *entity) {
	l := &listener{client: p.drawOneActionJob(d, q, nil)}
	l.listener = l
	workflow, wait := l.messages[0].Program, program.Call{Kind: program.Signal, Name: listenedSignal}
	sources := p.handled(anyJobQueue)
	carry := func(name, value string) {
		effect := &program.JobRequest{Queue: q.name, Job: l.name, Name: name, Value: value}
		l.carriers = append(l.carriers, p.drawOneActionJob(d, pick(d, sources...), effect))
	}
	awaited := d.between(1, 4)
	for i := range awaited + d.between(1, 2) {
		r := request{at: d.IntN(activeMillis), verb: signalJob, name: listenedSignal, value: fmt.Sprintf("%s-%d", workflow.ID, i)}
		if i < awaited {
			workflow.Calls = slices.Insert(workflow.Calls, 0, wait)
		} else {
			r.name, r.patient = ignoredSignal, d.chance(40)
		}
		switch {
		case i == 0 && d.chance(40):
			l.startSignal = &broker.JobSignal{Name: r.name, Body: program.Encode(r.value)}
		case !p.has["plugin"] && !r.patient && d.chance(60):
			carry(r.name, r.value)
		default:
			l.webhooks = append(l.webhooks, r)
		}
		l.signals = append(l.signals, r)
	}
	if p.has["restart"] && d.chance(50) { // which must keep the unread signals
		workflow.Calls = slices.Insert(workflow.Calls, 1, program.Call{Kind: program.Restart})
	}
	if !p.has["plugin"] && d.chance(25) {
		carry("", "")
		l.cancellers = l.carriers[len(l.carriers)-1:]
		workflow.Calls = slices.Insert(workflow.Calls, 0, wait) // only the cancel ends this wait
	}
	q.largest = max(q.largest, len(program.Encode(workflow)))
	p.clients = append(append(p.clients, l.client), l.carriers...)
}

// drawOneActionJob returns a client whose job is one action or step.
func (p *plan) drawOneActionJob(d dice, q *entity, effect *program.JobRequest) *client {
	p.programs++
	drawn := &program.Program{ID: fmt.Sprint("p", p.programs), Action: p.drawAction(d, q, origin{depth: maxDepth})}
	drawn.Action.Request = effect
	if q.is(workflowQueue) {
		drawn.Calls, drawn.Action = []program.Call{{Kind: program.Step, Action: drawn.Action}}, nil
	}
	q.largest = max(q.largest, len(program.Encode(drawn)))
	q.lacksSession = true
	return &client{style: job, queue: q, name: p.drawName(d, oddInID), tenant: "a", at: d.IntN(activeMillis), messages: []message{{Program: drawn}}}
}

// signalListener delivers each webhook twice. The other signals can happen at any time from now on.
func (w *world) signalListener(l *listener) {
	begin := time.Now()
	for _, r := range l.signals {
		if !slices.Contains(l.webhooks, r) {
			w.history.add(event{verb: signalJob, subject: r.value, begin: begin, answer: unknown, detail: "planned"})
		}
	}
	for _, r := range l.webhooks {
		w.sleep(time.Until(begin.Add(millis(r.at))))
		for deadline := begin.Add(millis(activeMillis * 3 / 2)); r.patient && time.Now().Before(deadline); { // so that it comes late
			if len(w.find(sawEnd, l.messages[0].ID)) > 0 || !w.sleep(50*time.Millisecond) {
				break
			}
		}
		deliver := func() error {
			options := broker.SendOptions{AsSignal: r.name, IdempotencyKey: r.value, AnyContent: true, StoreWhileOff: true}
			_, err := w.broker.SendWith(w.ctx, l.queue.name, options, broker.Outgoing{MessageID: l.name, Body: program.Encode(r.value)})
			return err
		}
		_ = w.persist(signalJob, deliver, r.value) // the history has the answers
		_ = w.record(signalJob, deliver, r.value)
	}
}

// isInDoubt reports whether a call that the listener depends on was rejected, unanswered or lost by Redis.
func (h *history) isInDoubt(l *listener) bool {
	least := surely
	for _, c := range append([]*client{l.client}, l.carriers...) {
		sent, _ := h.sent(c, c.messages[0].ID)
		least = min(least, sent)
	}
	for _, r := range l.webhooks {
		sent, _ := h.happened(signalJob, r.value)
		least = min(least, sent)
	}
	return least != surely
}

// helpListener cancels a listener that may wait in vain.
func (w *world) helpListener(l *listener) {
	if j, err := w.broker.Job(w.ctx, l.queue.name, l.name, ""); err == nil && j.Status == broker.JobWaiting && w.isInDoubt(l) {
		cancel := func() error { return w.request(l.client, request{verb: cancelJob}) }
		_ = w.record(cancelJob, cancel, l.messages[0].ID) // the next round tries again
	}
}

// purgeEarlySignals spares the run the hour for which a signal or cancel waits for a job that is gone or will not come. The checker has judged
// them. Until the purge, one can still find that its job has ended.
func (w *world) purgeEarlySignals() {
	for _, q := range w.all(anyJobQueue) {
		if !w.has["early-signals"] && !w.has["cancel-effects"] && !w.has["carts"] {
			continue
		}
		w.mustPurge(q.name)
		w.handleDeadLetters(q, true)
	}
}
