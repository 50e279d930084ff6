package main

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// sceneExample returns a plan with one queue, which has a database.
func sceneExample(k kind) (*example, *entity) {
	q := &entity{name: "q", kind: k, database: true}
	p := &plan{entities: []*entity{q}, arrivals: map[string][]string{"sink": {"sink"}}}
	return &example{plan: p, evidence: evidence{marks: map[string][]program.Mark{}, jobs: map[string][]broker.Job{}}}, q
}

var sendAndInsert = &program.Action{Sends: []string{"sink"}, SQL: true}

func jobClient(q *entity, id string) *client {
	return &client{style: job, queue: q, name: id, messages: []message{{Program: &program.Program{ID: id, Action: sendAndInsert}}}}
}

// complete commits a job of jobClient, and returns its record.
func (e *example) complete(id string, at, priority int) *broker.Job {
	result := e.commit(at, program.Mark{Program: id, Job: id, Attempt: "attempt of " + id})
	j := broker.Job{ID: id, Status: broker.JobCompleted, Result: result, Priority: priority, StartedAt: second(at), FinishedAt: second(at)}
	e.jobs["q"] = append(e.jobs["q"], j)
	return &j
}

func TestPrioritiesAreChecked(t *testing.T) {
	t.Parallel()
	for highAt, want := range map[int]string{1: "", 2: "", 3: `while "high" of priority 7 waited`} {
		e, q := sceneExample(jobQueue)
		batch := []*client{jobClient(q, "low"), jobClient(q, "high")}
		e.plan.scenes = []*scene{{clients: batch, check: func(c *checker) { c.checkPriorities(q, batch) }}}
		e.event(sendMessage, "low", 0)
		e.event(sendMessage, "high", 0)
		e.complete("low", 2, 3)
		e.complete("high", highAt, 7)
		e.expect(t, "the high priority begins at "+clock(second(highAt)), want)
	}
}

func TestCancelEffectsAreChecked(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name        string
		cancelAt    int
		hasDatabase bool
		want        string
	}{
		{"a receipt repeats the cancel", 2, true, "before it could begin"},
		{"the cancel came too late", 6, true, ""},
		{"the cancel was lost", 2, false, ""},
	} {
		e, q := sceneExample(jobQueue)
		target, canceller := jobClient(q, "ship"), jobClient(q, "refund")
		q.database, target.messages[0].delay, target.cancellers = tc.hasDatabase, 5000, []*client{canceller}
		e.plan.scenes = []*scene{{clients: []*client{target, canceller}, check: func(c *checker) { c.checkCancelEffect(target, canceller) }}}
		e.event(sendMessage, "ship", 0)
		e.event(sendMessage, "refund", 1)
		e.event(lostWrites, "Redis", 2)
		e.event(sawEnd, "refund", tc.cancelAt)
		e.history.events[3].job = e.complete("refund", tc.cancelAt, 0)
		e.complete("ship", 7, 0)
		e.expect(t, tc.name, tc.want)
	}
}

func TestCartsAreChecked(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name string
		edit func(*example)
		want string
	}{
		{"vanished", func(*example) {}, `"desk" to second was accepted, but was not heard`},
		{"dead letter", func(e *example) { e.event(lateSignal, "desk", 9) }, ""},
		{"dead letter after a wait that found nothing", func(e *example) {
			e.event(lateSignal, "desk", 9)
			e.change("buy", func(m *program.Mark) { m.Outcomes[0].Failed = true })
		}, "had found nothing"},
		{"lost with Redis's writes", func(e *example) { e.event(lostWrites, "Redis", 4) }, ""},
		{"heard and a dead letter", func(e *example) { e.event(lateSignal, "lamp", 9) }, "came more than once"},
		{"duplicate of a completed job", func(e *example) { e.event(lateSignal, "desk", 9); e.event(sawFreeID, "cart", 3) }, "dropped as a duplicate"},
	} {
		e, q := sceneExample(workflowQueue)
		calls := []program.Call{{Kind: program.Signal, Name: itemSignal}, {Kind: program.Step, Action: sendAndInsert}}
		cart := &client{
			style: reusedID, queue: q, name: "cart",
			messages: []message{{Program: &program.Program{ID: "first", Calls: calls}}, {Program: &program.Program{ID: "second", Calls: calls}}},
			items:    []request{{name: itemSignal, value: "lamp"}, {name: itemSignal, value: "desk"}},
		}
		e.plan.scenes = []*scene{{clients: []*client{cart}, check: func(c *checker) { c.checkCart(cart) }}}
		e.event(sendMessage, "first", 0)
		e.event(signalJob, "lamp", 0)
		e.event(sendMessage, "second", 4)
		e.event(signalJob, "desk", 4)
		e.history.events[2].answer, e.history.events[2].detail = rejected, errDuplicate.Error()
		e.commit(1, program.Mark{Program: "first", Job: "cart", Call: 1, Attempt: "buy", Outcomes: []program.Outcome{{Value: "lamp"}}})
		tc.edit(e)
		e.expect(t, tc.name, tc.want)
	}
}

func TestDeadLettersNeedAnExplanation(t *testing.T) {
	t.Parallel()
	exhausted := func(attempts int) *broker.Message {
		dead := &broker.DeadLetter{Reason: model.ReasonMaxDeliveryCount, Description: "the message could not be consumed"}
		for failures := range attempts {
			dead.LastError = program.Failure(failures).Error()
			dead.Attempts = append(dead.Attempts, broker.Attempt{Text: dead.LastError})
		}
		return &broker.Message{DeliveryCount: attempts, Dead: dead}
	}
	withReason := func(reason string, a program.Action) *broker.Message {
		return &broker.Message{Body: program.Encode(program.Program{Action: &a}), Dead: &broker.DeadLetter{Reason: reason, Source: "q", At: second(0)}}
	}
	e, q := sceneExample(messageQueue)
	q.initial = map[string]any{"max_delivery_count": 2}
	w := &world{plan: e.plan, history: &e.history}
	for name, tc := range map[string]struct {
		letter      *broker.Message
		isExplained bool
	}{
		"at the limit":           {exhausted(2), true},
		"an attempt too few":     {exhausted(1), false},
		"an attempt too many":    {exhausted(3), false},
		"rejected by program":    {withReason(rejectedReason, program.Action{Reject: true}), true},
		"rejected by nobody":     {withReason(rejectedReason, program.Action{}), false},
		"expired without a TTL":  {withReason(model.ReasonTTLExpired, program.Action{}), false},
		"with a damaged journal": {withReason(model.ReasonJournalMismatch, program.Action{}), false},
	} {
		if problem := w.explain(q, tc.letter); (problem == "") != tc.isExplained {
			t.Errorf("%s: got %q", name, problem)
		}
	}
}
