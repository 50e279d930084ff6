package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/hidden/inadmin"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
	"parley/internal/runner/postgres"
)

// audited is a queue and its service, whose client ends its conversations during the faults. Those of the drawn queues end only afterwards.
const audited = "swarm-audited"

const archiveKey = "archive_database"

const (
	beginAudited verb = "begin the audited dialog"
	sendAudited  verb = "send on the audited dialog" // its detail is the body
)

func drawArchiveRetention(p *plan, d dice, e *entity) any {
	if e.settings[archiveKey] != nil {
		return "1s"
	}
	return when(with("archive"), "1h", "30d")(p, d, e)
}

// archiveSettings are those of the queues that exist only to be archived.
func (p *plan) archiveSettings() map[string]any {
	queue := map[string]any{"retention": "on", "archive": "on"}
	if p.has[archiveKey] {
		queue[archiveKey] = "app"
	}
	if p.has[archiveKey] && p.has["archive_retention"] {
		queue["archive_retention"] = "1s"
	}
	return queue
}

func (p *plan) addAuditedQueue(sections map[string][]any) {
	queue := p.archiveSettings()
	queue["name"] = audited
	sections["queues"] = append(sections["queues"], queue)
	sections["services"] = append(sections["services"], map[string]any{"name": audited, "queue": audited, "contracts": []string{"DEFAULT"}})
}

func (w *world) runAuditedDialogs(b *redisbroker.Broker) {
	d := newDice(w.seed, audited)
	for i := 0; i < 15 && w.sleep(millis(d.between(1, 400))); i++ {
		begin := time.Now()
		side, err := b.Begin(w.ctx, broker.Dialog{From: audited, To: audited})
		if err != nil {
			continue
		}
		w.history.add(event{verb: beginAudited, subject: side.Handle, begin: begin, answer: accepted})
		for n, count := 0, d.between(1, 4); n < count && err == nil; n++ {
			_, err = b.SendOn(w.ctx, side.Handle, broker.Outgoing{Body: fmt.Append(nil, n)})
			// It counts from the dialog's begin, because it is lost with that.
			w.history.add(event{verb: sendAudited, subject: side.Handle, begin: begin, answer: answerOf(sendAudited, err), detail: fmt.Sprint(n)})
		}
		_ = b.End(w.ctx, side.Handle, pick(d, model.Ending{}, model.Ending{Code: 1, Text: "on purpose"}), time.Second) // or else checkArchives ends it
	}
}

// retainedDialog is one side of a conversation before its end.
type retainedDialog struct {
	queue, handle string
	bodies        []string
}

// Values of RetainedStatus.
const (
	retainedWaiting = 1
	retainedSent    = 3
)

func consumedBodies(messages []model.RetainedMessage) (bodies []string) {
	for _, m := range messages {
		if m.RetainedStatus != retainedWaiting && m.Kind == broker.KindApp {
			bodies = append(bodies, string(m.Body))
		}
	}
	return bodies
}

func (w *world) openSides(queue string) (handles []string, err error) {
	err = w.broker.Endpoints(w.ctx, queue, "", func(side broker.Endpoint) bool {
		if !side.Ended() {
			handles = append(handles, side.Handle)
		}
		return true
	})
	return handles, err
}

// retainedDialogs returns what the archives of the drawn queues must have once their open conversations have ended.
func (w *world) retainedDialogs() (all []retainedDialog) {
	for _, q := range w.all(messageQueue) {
		if q.settings["archive"] == nil {
			continue
		}
		handles, err := w.openSides(q.name)
		w.must(err)
		for _, handle := range handles {
			messages, _ := w.broker.Retained(w.ctx, handle) // it may have ended meanwhile
			if bodies := consumedBodies(messages); len(bodies) > 0 {
				all = append(all, retainedDialog{q.name, handle, bodies})
			}
		}
	}
	return all
}

// checkArchives checks that each message is in the archive once and in order, and that Redis keeps nothing which belongs in the database.
func (w *world) checkArchives(retained []retainedDialog, found *evidence) (problems []string, err error) {
	if !w.has["archive"] {
		return nil, nil
	}
	if err := w.endAuditedDialogs(); err != nil {
		return nil, err
	}
	var store dialogarchive.Store
	if w.has[archiveKey] {
		db, err := w.openArchiveDatabase()
		if err != nil {
			return nil, err
		}
		defer db.Close()
		store = db.DialogArchive()
	}
	archive := w.broker.DialogArchive()
	for _, q := range archive.Queues() {
		left, _, listErr := archive.List(w.ctx, nil, dialogarchive.Query{Queue: q.Name, Limit: 1}, "")
		if err = cmp.Or(err, listErr); len(left) > 0 && q.ArchiveDatabase != "" {
			problems = append(problems, fmt.Sprintf("rule 5: Redis still has the archived dialog %s of %q", left[0].Handle, q.Name))
		}
	}
	archived := func(queue, handle string) []model.RetainedMessage {
		transcript, readErr := archive.Read(w.ctx, store, queue, handle, "", 10_000)
		if !errors.Is(readErr, broker.ErrUnknownConversation) {
			err = cmp.Or(err, readErr)
		}
		return transcript.Messages
	}
	for _, want := range retained {
		if got := consumedBodies(archived(want.queue, want.handle)); !slices.Equal(got, want.bodies) {
			problems = append(problems, fmt.Sprintf("rule 1: the archive of %q has %.40q for %s, which retained %.40q", want.queue, got, want.handle, want.bodies))
		}
	}
	for _, begun := range w.every(beginAudited) {
		if got := consumedBodies(archived(audited, begun.subject)); !w.matchesSends(got, begun.subject) {
			problems = append(problems, fmt.Sprintf("rule 1: the archive has %q for the audited dialog %s", got, begun.subject))
		}
	}
	c := newChecker(w.plan, w.history, found)
	for client, side := range w.dialogs {
		if client.queue.settings["archive"] != nil {
			c.checkTranscript(client, archived(client.queue.name, side.FarHandle))
		}
	}
	return append(problems, c.problems...), err
}

func (w *world) openArchiveDatabase() (*postgres.Database, error) {
	return postgres.Open(w.broker, postgres.Options{Name: "app", URL: w.database.URL, Namespace: w.namespace})
}

// forgetAuditedDialogs erases every other one, as dialog forget does. Both its sides must be gone, and the others must stay.
func (w *world) forgetAuditedDialogs() (problems []string) {
	operator := w.admin()
	if w.has[archiveKey] {
		db, err := w.openArchiveDatabase()
		w.must(err)
		defer db.Close()
		inadmin.Of(operator).UseDatabases(db)
	}
	archivedSides := func() (sides map[string]int) {
		w.insist("list the archive", func() error {
			rows, _, err := operator.ArchivedDialogs(w.ctx, api.ArchiveRequest{Queue: audited, Max: 100})
			sides = map[string]int{}
			for _, row := range rows {
				sides[row.ConversationID]++
			}
			return err
		})
		return sides
	}
	want := archivedSides()
	for i, begun := range w.every(beginAudited) {
		if id := model.ConversationID(begun.subject); i%2 == 0 && want[id] > 0 {
			delete(want, id)
			w.insist("forget a dialog", func() error {
				if _, err := operator.ForgetDialog(w.ctx, begun.subject); !errors.Is(err, broker.ErrUnknownConversation) { // unless it is a repeat
					return err
				}
				return nil
			})
		}
	}
	if got := archivedSides(); !maps.Equal(got, want) {
		problems = append(problems, fmt.Sprintf("rule 5: after an erasure the archive has the sides %v, and should have %v", got, want))
	}
	return problems
}

func (w *world) matchesSends(bodies []string, handle string) bool {
	for _, send := range w.find(sendAudited, handle) {
		if len(bodies) > 0 && bodies[0] == send.detail {
			bodies = bodies[1:]
		} else if send.answer != rejected && !w.excused(w.doubtOf(&send), handle) {
			return false
		}
	}
	return len(bodies) == 0
}

// endAuditedDialogs fails until none is open.
func (w *world) endAuditedDialogs() error {
	handles, err := w.openSides(audited)
	for _, handle := range handles {
		err = cmp.Or(w.broker.End(w.ctx, handle, model.Ending{}, time.Second), fmt.Errorf("the audited dialog %s was open", handle))
	}
	return err
}
