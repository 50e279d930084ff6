package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

var errDuplicate = errors.New("dropped as a duplicate")

// Errors after which nothing has happened. The first kind may pass.
var (
	passingRejections = []error{broker.ErrQueueDisabled, broker.ErrQuota, broker.ErrUnknownEntity, broker.ErrUnknownJob}
	finalRejections   = []error{broker.ErrMessageSize, broker.ErrJobStatus, broker.ErrInUse, broker.ErrJobCancelled, errDuplicate}
)

func isAny(err error, targets []error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

func answerOf(v verb, err error) answer {
	switch {
	case err == nil:
		return accepted
	case errors.Is(err, broker.ErrUnknownStored):
		return unknown
	case v == sendMessage && errors.Is(err, broker.ErrUnknownJob): // the API has started a job with that id, which is already evicted
		return unknown
	case isAny(err, passingRejections), isAny(err, finalRejections), v == sendMessage && errors.Is(err, broker.ErrUnreachable):
		return rejected
	}
	return unknown
}

// record makes a call, and adds it to the history of each subject.
func (w *world) record(v verb, call func() error, subjects ...string) error {
	begin := time.Now()
	err := call()
	for _, subject := range subjects {
		e := event{verb: v, subject: subject, begin: begin, answer: answerOf(v, err)}
		if err != nil {
			e.detail = err.Error()
		}
		w.history.add(e)
	}
	return err
}

// tries is how often a client makes a call before it gives up.
const tries = 12

// persist repeats a call while its rejection may pass.
func (w *world) persist(v verb, call func() error, subjects ...string) (err error) {
	for range tries {
		err = w.record(v, call, subjects...)
		if answerOf(v, err) != rejected || isAny(err, finalRejections) || !w.sleep(250*time.Millisecond) {
			break
		}
	}
	return err
}

func (w *world) beginDialogs() {
	w.dialogs = map[*client]broker.Endpoint{}
	for i, c := range w.allClients() {
		if c.style == dialog {
			begin := broker.Dialog{From: w.home.service, To: c.queue.service}
			if i%2 == 0 && !w.has[shortStop] { // the last release takes only UUIDs
				begin.Group = fmt.Sprint("s:order ", i, "|ü")
			}
			endpoint, err := w.broker.Begin(w.ctx, begin)
			w.must(err)
			w.dialogs[c] = endpoint
		}
	}
}

func (w *world) runClient(b *redisbroker.Broker, c *client) {
	if c.listener != nil {
		var webhooks sync.WaitGroup
		w.spawn(&webhooks, func() {
			if w.awaitUpgrade() {
				w.signalListener(c.listener)
			}
		})
		defer webhooks.Wait()
	}
	w.sleep(millis(c.at))
	if c.batch {
		w.send(b, c, c.messages...)
	}
	for i := 0; !c.batch && i < len(c.messages) && w.sleep(millis(c.messages[i].pause)); i++ {
		w.send(b, c, c.messages[i])
		if c.sharesID() && slices.ContainsFunc(w.find(sendMessage, c.messages[i].ID), func(e event) bool { return e.answer == unknown }) {
			break // the library would take the next send of that id for a repeat
		}
	}
	if !w.awaitUpgrade() {
		return
	}
	if c.timer > 0 {
		w.setTimer(c)
	}
	if sent, _ := w.sent(c, c.messages[0].ID); c.style != job || sent == never {
		return
	}
	w.spawn(&w.background, func() { w.awaitEnd(c) })
	if c.aimedAt != "" {
		w.holdRequests(c)
	}
	if c.isBusy {
		w.awaitFirstCommit(c)
	}
	started := time.Now()
	for _, r := range c.requests {
		if r.patient {
			w.awaitWaiting(c)
			started = time.Now()
		}
		w.sleep(time.Until(started.Add(millis(r.at))))
		_ = w.persist(r.verb, func() error { return w.request(c, r) }, r.subject(c)) // the history has the answer
	}
}

// sent says whether a client's program was accepted.
func (h *history) sent(c *client, id string) (certainty, event) {
	if c.outbox {
		return h.happened(insertRow, id)
	}
	return h.happened(sendMessage, id)
}

func (c *client) target() string {
	if c.viaInlet {
		return c.queue.inlet.name
	}
	return c.queue.name
}

func (c *client) outgoing(m message) broker.Outgoing {
	out := broker.Outgoing{
		MessageID: m.ID, Body: program.Encode(m.Program), Delay: millis(m.delay), Properties: map[string]string{program.Tenant: c.tenant, program.Route: c.queue.name},
		Type: m.Type, Priority: c.priority,
	}
	switch c.style {
	case session:
		out.SessionID = c.name
	case job, reusedID:
		out.MessageID = c.name
	case debounced:
		out.MessageID, out.Debounce = c.name, millis(debounceMillis)
	}
	return out
}

// send stores messages with one call. It never repeats one whose outcome is unknown.
func (w *world) send(b *redisbroker.Broker, c *client, messages ...message) {
	var ids []string
	var out []broker.Outgoing
	for _, m := range messages {
		ids, out = append(ids, m.ID), append(out, c.outgoing(m))
	}
	if c.outbox {
		w.insert(c, &out[0], messages[0])
		return
	}
	front, options := w.frontEndOf(c), broker.SendOptions{Signal: c.startSignal}
	repeats := messages[0].repeat && c.style != dialog && c.style != scheduled
	if repeats || w.retriesAfterLoss(c) {
		options.IdempotencyKey, options.IdempotencyWindow = ids[0], w.keyWindow
	}
	call := func() (err error) {
		switch {
		case front != nil:
			err = front(c.sendOrder(options, out))
		case c.style == dialog:
			_, err = b.SendOn(w.ctx, w.dialogs[c].Handle, out[0])
		case c.style == scheduled:
			_, err = b.SetSchedule(w.ctx, broker.RuntimeSchedule{Name: c.name, Cron: w.cron(), Queue: c.queue.name, Type: out[0].Type, Body: string(out[0].Body), Overlap: w.overlap()}, nil)
		default:
			var result model.SendResult
			if result, err = b.SendWith(w.ctx, c.target(), options, out...); err == nil && c.style == reusedID && result.Receipts[0].Duplicate {
				err = errDuplicate
			}
		}
		return err
	}
	begin := time.Now()
	if err := w.persist(sendMessage, call, ids...); answerOf(sendMessage, err) == rejected {
		return
	}
	if c.style == scheduled && w.has["schedule-run"] {
		w.runSchedule(b, c)
	}
	if repeats {
		_ = w.record("repeat", call, ids...) // it must change nothing
	}
	if w.retriesAfterLoss(c) {
		w.keyed.remember(begin, ids, call)
	}
}

const insertIntoOutbox = `INSERT INTO parley.outbox (queue, body, message_id, session_id, properties, delay) VALUES ($1, $2, $3, nullif($4, ''), $5, nullif($6, interval '0'))`

func (w *world) insert(c *client, out *broker.Outgoing, m message) {
	e := event{verb: insertRow, subject: m.ID, begin: time.Now(), answer: rejected}
	defer func() { w.history.add(e) }()
	tx, err := w.sql.Begin(w.ctx)
	if err == nil {
		defer func() { _ = tx.Rollback(w.ctx) }()
		_, err = tx.Exec(w.ctx, insertIntoOutbox, c.target(), string(out.Body), out.MessageID, out.SessionID, out.Properties, out.Delay)
	}
	if err == nil && !m.rollback {
		if e.answer, err = accepted, tx.Commit(w.ctx); err != nil {
			e.answer = unknown
		}
	}
	if err != nil && !w.has["kill-postgres"] {
		w.t.Fatalf("insert into the outbox: %v", err)
	}
}

func (r request) subject(c *client) string {
	if r.verb == signalJob {
		return r.value
	}
	return c.messages[0].ID
}

func (w *world) request(c *client, r request) (err error) {
	if front := w.frontEndOf(c); front != nil && (r.verb == signalJob || r.verb == cancelJob) {
		return front(c.requestOrder(r))
	}
	switch r.verb {
	case signalJob:
		_, err = w.broker.SignalJob(w.ctx, c.queue.name, c.name, "", broker.JobSignal{Name: r.name, Body: program.Encode(r.value), Key: r.value})
	case cancelJob:
		_, err = w.broker.CancelJob(w.ctx, c.queue.name, c.name, "")
	case forceCancel:
		_, err = w.broker.ForceCancelJob(w.ctx, c.queue.name, c.name, "")
	case retryJob:
		_, err = w.broker.RetryJob(w.ctx, c.queue.name, c.name, "")
	}
	return err
}

// awaitWaiting gives the client's job some time to come to a wait. On a busy machine every request would be early otherwise.
func (w *world) awaitWaiting(c *client) {
	ctx, cancel := context.WithTimeout(w.ctx, 3*time.Second)
	defer cancel()
	_ = w.broker.WatchJob(ctx, c.queue.name, c.name, "", func(j broker.Job) bool { return j.Status != broker.JobWaiting }) // the request goes out anyway
}

func isFinal(j *broker.Job) bool { return j.Status.Done() && !j.DeadLettered }

// awaitEnd records how the client's job ended, before its record can be evicted.
func (w *world) awaitEnd(c *client) {
	for {
		var last broker.Job
		begin := time.Now()
		err := w.broker.WatchJob(w.ctx, c.queue.name, c.name, "", func(j broker.Job) bool { last = j; return true })
		if err == nil && isFinal(&last) {
			w.history.add(event{verb: sawEnd, subject: c.messages[0].ID, begin: begin, job: &last, detail: fmt.Sprint(last.Status, " ", last.Error)})
			return
		}
		if !w.sleep(time.Second) {
			return
		}
	}
}

// repeatSignal sends a signal that may never have been stored, if the job says that it awaits one of that name. A user would do the same.
func (w *world) repeatSignal(c *client, j *broker.Job) {
	for _, r := range c.requests {
		if stored, _ := w.happened(signalJob, r.value); r.verb == signalJob && stored != surely && strings.Contains(j.WaitsFor, r.name) {
			_ = w.record(signalJob, func() error { return w.request(c, r) }, r.value) // the next round tries again
			return
		}
	}
}
