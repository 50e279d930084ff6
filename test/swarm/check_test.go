package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/test/swarm/internal/program"
)

// example is a correct run. The workflow "order" charges, hears a signal, awaits the child "parcel" and closes. The messages "m1" and "m2" are a session.
type example struct {
	plan    *plan
	history history
	evidence
}

func second(n int) time.Time { return time.Unix(int64(1000+n), 0) }

func newExample() *example {
	flows, messages := &entity{name: "flows", kind: workflowQueue}, &entity{name: "messages", kind: messageQueue}
	action := &program.Action{Sends: []string{"sink"}, SQL: true}
	step, undo := program.Call{Kind: program.Step, Action: action}, program.Call{Kind: program.Undo, Action: action}
	parcel := &program.Program{ID: "parcel", Calls: []program.Call{step, step}}
	order := &program.Program{ID: "order", Calls: []program.Call{
		undo,
		step,
		{Kind: program.Signal, Name: "paid", Millis: 5000, Catch: true},
		{Kind: program.Child, Child: &program.Start{Queue: "flows", Program: parcel}},
		{Kind: program.Join, Of: 3},
		step,
	}}
	e := &example{evidence: evidence{marks: map[string][]program.Mark{}}, plan: &plan{
		entities: []*entity{flows, messages},
		arrivals: map[string][]string{"sink": {"sink"}},
		clients: []*client{
			{style: job, queue: flows, name: "o", messages: []message{{Program: order}}, requests: []request{{verb: signalJob, name: "paid", value: "s1"}}},
			{style: session, queue: messages, name: "s", messages: []message{{Program: &program.Program{ID: "m1", Action: action}}, {Program: &program.Program{ID: "m2", Action: action}}}},
		},
	}}
	e.event(sendMessage, "order", 0)
	e.event(signalJob, "s1", 2)
	e.event(sendMessage, "m1", 10)
	e.event(sendMessage, "m2", 11)
	e.commit(1, program.Mark{Program: "order", Job: "o", Call: 1, Attempt: "charge", Outcomes: []program.Outcome{{}}})
	e.commit(3, program.Mark{Program: "parcel+s1", Job: "c", Attempt: "pack"})
	shipped := e.commit(4, program.Mark{Program: "parcel+s1", Job: "c", Call: 1, Attempt: "ship", Outcomes: []program.Outcome{{Value: "pack"}}})
	closed := e.commit(5, program.Mark{Program: "order", Job: "o", Call: 5, Attempt: "close", Heard: "+s1", Outcomes: []program.Outcome{{}, {Value: "charge"}, {Value: "s1"}, {}, {Value: "ship"}}})
	e.commit(12, program.Mark{Program: "m1", Attempt: "first", Session: "s", Count: 1})
	e.commit(13, program.Mark{Program: "m2", Attempt: "second", Session: "s", Count: 2})
	e.jobs = map[string][]broker.Job{"flows": {{ID: "o", Status: broker.JobCompleted, Result: closed}, {ID: "c", Status: broker.JobCompleted, Result: shipped}}}
	return e
}

func (e *example) event(v verb, subject string, at int) {
	e.history.events = append(e.history.events, event{verb: v, subject: subject, answer: accepted, begin: second(at), end: second(at).Add(time.Second / 2)})
}

func (e *example) commit(at int, mark program.Mark) []byte {
	mark.At, mark.Key = second(at).UnixMicro(), "key of "+mark.Attempt
	e.marks["sink"], e.marks[sqlTable] = append(e.marks["sink"], mark), append(e.marks[sqlTable], mark)
	return program.Encode(mark)
}

func (e *example) change(attempt string, edit func(*program.Mark)) {
	for _, marks := range e.marks {
		edit(&marks[slices.IndexFunc(marks, func(m program.Mark) bool { return m.Attempt == attempt })])
	}
}

func (e *example) remove(attempt string, places ...string) {
	for _, place := range places {
		e.marks[place] = slices.DeleteFunc(e.marks[place], func(m program.Mark) bool { return m.Attempt == attempt })
	}
}

func (e *example) expireAfter(ttl string) {
	messages := e.plan.entity("messages")
	messages.drops, messages.initial = true, map[string]any{"default_message_time_to_live": ttl}
}

func (e *example) limitAttempts(limit int) {
	e.plan.entity("messages").initial = map[string]any{"max_delivery_count": limit}
}

// cancel ends the order before it closes, and has it undo at that second. 0: never.
func (e *example) cancel(undoAt int) {
	e.event(cancelJob, "order", 2)
	e.remove("close", "sink", sqlTable)
	if e.jobs["flows"][0] = (broker.Job{ID: "o", Status: broker.JobCancelled}); undoAt > 0 {
		e.commit(undoAt, program.Mark{Program: "order", Job: "o", Attempt: "refund"})
	}
}

// restartBeforeChild has the order commit a step after its signal, restart, and be cancelled before its child commits.
func (e *example) restartBeforeChild() {
	order := e.plan.clients[0].messages[0].Program
	step := order.Calls[1]
	order.Calls = []program.Call{{Kind: program.Sleep}, step, order.Calls[2], step, {Kind: program.Restart}, order.Calls[3], step}
	e.commit(2, program.Mark{Program: "order", Job: "o", Call: 3, Attempt: "book", Heard: "+s1", Outcomes: []program.Outcome{{}, {Value: "charge"}, {Value: "s1"}}})
	e.cancel(0)
	e.remove("pack", "sink", sqlTable)
	e.remove("ship", "sink", sqlTable)
	e.jobs["flows"] = e.jobs["flows"][:1]
}

// attempt logs one at a program's first action, which has a key of its own and did not commit.
func (e *example) attempt(id string) {
	e.attempts = append(e.attempts, program.Mark{Program: id, Key: "lost key of " + id})
}

// sendInvoice has the order's last step start the message "invoice", which starts "mail".
func (e *example) sendInvoice(hasDatabase bool) {
	starting := func(id string, action *program.Action) *program.Action {
		start := program.Start{Queue: "messages", Program: &program.Program{ID: id, Action: action}, Repeatable: true}
		return &program.Action{Sends: []string{"sink"}, SQL: true, Starts: []program.Start{start}}
	}
	e.plan.clients[0].messages[0].Calls[5].Action = starting("invoice", starting("mail", sendAndInsert))
	e.plan.entity("messages").database = hasDatabase
	e.commitInvoice(6, "+s1")
}

func (e *example) commitInvoice(at int, heard string) {
	for _, id := range []string{"invoice" + heard, "mail" + heard} {
		e.commit(at, program.Mark{Program: id, Attempt: fmt.Sprint(id, " at ", at)})
	}
}

// charge makes the parcel a priced child.
func (e *example) charge(cents int) {
	e.plan.clients[0].messages[0].Calls[3].Priced = true
	e.change("ship", func(m *program.Mark) { m.Charged = cents })
}

// upload gives the message m1 one, and has the server get that of an attempt.
func (e *example) upload(attempt string, verdict answer) {
	e.plan.clients[1].messages[0].Action = &program.Action{Sends: []string{"sink"}, SQL: true, Upload: 1}
	e.history.add(event{verb: uploaded, subject: attempt, answer: verdict})
}

func (e *example) expect(t *testing.T, name, want string) {
	t.Helper()
	got := strings.Join(check(e.plan, &e.history, &e.evidence), "\n")
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestChecker(t *testing.T) {
	t.Parallel()
	lose := func(e *example) { e.remove("second", "sink", sqlTable) }
	timeOut := func(e *example, at int) {
		e.change("close", func(m *program.Mark) { m.Outcomes[2] = program.Outcome{Failed: true, Deadline: second(at).UnixMilli()} })
		for _, attempt := range []string{"pack", "ship"} {
			e.change(attempt, func(m *program.Mark) { m.Program = "parcel" })
		}
	}
	loseRun := func(e *example) { e.event(lostWrites, "Redis", 1) }
	for _, tc := range []struct {
		name string
		edit func(*example)
		want string // "": no problem
	}{
		{"correct", func(*example) {}, ""},
		{"lost message", lose, "m2 was accepted"},
		{"lost with Redis's writes", func(e *example) { lose(e); e.event(lostWrites, "Redis", 11) }, ""},
		{"lost, but sent before those writes", func(e *example) { lose(e); e.event(lostWrites, "Redis", 12) }, "m2 was accepted"},
		{"lost, but sent after them", func(e *example) { lose(e); e.event(lostWrites, "Redis", 10) }, "m2 was accepted"},
		{"purged", func(e *example) { lose(e); e.event(purgeQueue, "messages", 12) }, ""},
		{"lost after a purge", func(e *example) { lose(e); e.event(purgeQueue, "messages", 9) }, "m2 was accepted"},
		{"lost before a purge", func(e *example) { lose(e); e.event(sawEmpty, "messages", 12); e.event(purgeQueue, "messages", 13) }, "m2 was accepted"},
		{"expired", func(e *example) { lose(e); e.expireAfter("2s"); e.event(sawEmpty, "messages", 14) }, ""},
		{"lost before its expiry", func(e *example) { lose(e); e.expireAfter("5s"); e.event(sawEmpty, "messages", 14) }, "m2 was accepted"},
		{"key changes", func(e *example) { e.attempts = []program.Mark{{Program: "m1", Key: "other"}} }, "has the key"},
		{"key passes on", func(e *example) { e.change("second", func(m *program.Mark) { m.Key = "key of first" }) }, "has too"},
		{"key of a child after other signals", func(e *example) { loseRun(e); e.attempt("parcel") }, ""},
		{"key of a child after the same signals", func(e *example) { loseRun(e); e.attempt("parcel+s1") }, "has the key"},
		{"child after other signals without a loss", func(e *example) { e.attempt("parcel") }, "none of its commits was lost"},
		{"child after other signals despite receipts", func(e *example) {
			loseRun(e)
			e.attempt("parcel")
			e.plan.entity("flows").database = true
		}, "none of its commits was lost"},
		{"child after a restart that no mark reports", func(e *example) { e.restartBeforeChild(); e.attempt("parcel+s1/") }, ""},
		{"child that missed such a restart", func(e *example) { e.restartBeforeChild(); e.attempt("parcel+s1") }, "none of its commits was lost"},
		{"effect of a lost child", func(e *example) { loseRun(e); e.commit(1, program.Mark{Program: "parcel", Attempt: "lost"}) }, "parcel was never started"},
		{"key of a start after other signals", func(e *example) { loseRun(e); e.sendInvoice(false); e.attempt("invoice"); e.attempt("mail") }, ""},
		{"key of a start after the same signals", func(e *example) { loseRun(e); e.sendInvoice(false); e.attempt("mail+s1") }, "has the key"},
		{"start after other signals without a loss", func(e *example) { e.sendInvoice(false); e.attempt("mail") }, "none of its commits was lost"},
		{"effect of a lost start", func(e *example) { loseRun(e); e.sendInvoice(false); e.commitInvoice(1, "") }, "invoice was never started"},
		{"receipts of a start after other signals", func(e *example) { loseRun(e); e.sendInvoice(true); e.commitInvoice(1, "") }, ""},
		{"receipts of a start after the same signals", func(e *example) { loseRun(e); e.sendInvoice(true); e.commitInvoice(1, "+s1") }, "committed twice"},
		{"half of a start after other signals", func(e *example) {
			loseRun(e)
			e.sendInvoice(true)
			e.commit(1, program.Mark{Program: "invoice", Attempt: "alone"})
		}, "mail was accepted"},
		{"last attempt", func(e *example) { e.limitAttempts(3); e.change("first", func(m *program.Mark) { m.Failures = 2 }) }, ""},
		{"attempt too many", func(e *example) { e.limitAttempts(2); e.change("first", func(m *program.Mark) { m.Failures = 2 }) }, "may have 2 attempts"},
		{"lost effect", func(e *example) { e.remove("charge", "sink") }, "lacks 1 effects"},
		{"doubled effect", func(e *example) { e.marks["sink"] = append(e.marks["sink"], e.marks["sink"][0]) }, "too many"},
		{"second commit", func(e *example) { e.commit(9, program.Mark{Program: "parcel+s1", Attempt: "again"}) }, "committed twice"},
		{"effect of a failure", func(e *example) { e.change("first", func(m *program.Mark) { m.Doomed = true }) }, "failed, but has an effect"},
		{"wrong sandbox", func(e *example) { e.change("first", func(m *program.Mark) { m.SandboxFault = "a leftover" }) }, "wrong sandbox"},
		{"rejected, but run", func(e *example) { e.history.events[2].answer = rejected }, "m1 was never started"},
		{"overtaken", func(e *example) { e.change("first", func(m *program.Mark) { m.At = second(14).UnixMicro() }) }, "m2 overtook m1"},
		{"stale state", func(e *example) { e.change("second", func(m *program.Mark) { m.Count = 1 }) }, "saw the same state"},
		{"half-run child", func(e *example) { e.remove("ship", "sink", sqlTable) }, "parcel+s1 is completed with the result"},
		{"lost result", func(e *example) { e.jobs["flows"][0].Result = nil }, "order is completed with the result"},
		{"lost record", func(e *example) { e.jobs["flows"] = e.jobs["flows"][1:] }, "order has 0 records"},
		{"wrong result of a child", func(e *example) { e.change("close", func(m *program.Mark) { m.Outcomes[4].Value = "" }) }, "went on with the result"},
		{"signal after the timeout", func(e *example) { timeOut(e, 1) }, ""},
		{"early timeout", func(e *example) { timeOut(e, 9) }, "timed out before"},
		{"lost signal", func(e *example) { timeOut(e, 4) }, `the signal "s1" was accepted`},
		{"price", func(e *example) { e.charge(2500) }, ""},
		{"price in the other unit", func(e *example) { e.charge(250000) }, "charged 250000"},
		{"price after the child's retry", func(e *example) { e.charge(25); e.event(resubmitted, `"c" of flows`, 3) }, ""},
		{"price after the parent's retry", func(e *example) { e.charge(25); e.event(resubmitted, `"o" of flows`, 3) }, "charged 25"},
		{"upload", func(e *example) { e.upload("first", accepted) }, ""},
		{"upload of another attempt", func(e *example) { e.upload("failed", accepted) }, "its upload never arrived"},
		{"damaged upload", func(e *example) { e.upload("first", rejected) }, "not those that it wrote"},
		{"undone", func(e *example) { e.cancel(6) }, ""},
		{"not undone", func(e *example) { e.cancel(0) }, "undo step 0 never ran"},
		{"child outlives the undo", func(e *example) { e.cancel(3) }, "after its parent began to undo"},
		{"child outlives a forced cancel", func(e *example) {
			e.cancel(0)
			e.history.events[4].verb, e.jobs["flows"][0].FinishedAt = forceCancel, second(5)
			e.jobs["flows"][1] = broker.Job{ID: "c", Status: broker.JobWaiting, ParentQueue: "flows", ParentID: "o"}
		}, `the child "c" of order is waiting`},
		{"cancelled by nobody", func(e *example) { e.cancel(6); e.history.events = e.history.events[:4] }, "nobody cancelled it"},
		{"undone before its cancel", func(e *example) { e.cancel(6); e.history.events[4].begin = second(7) }, "nothing failed or cancelled it"},
		{"step after a cancel", func(e *example) { e.event(cancelJob, "order", 3) }, "but then committed"},
	} {
		e := newExample()
		tc.edit(e)
		e.expect(t, tc.name, tc.want)
	}
}
