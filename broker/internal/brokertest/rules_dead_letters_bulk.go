package brokertest

import (
	"context"
	"errors"
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// bulkRules test bulk resubmit jobs.
var bulkRules = []test{
	{"many come back in their old order, and what died later stays (BT-7)", manyComeBack},
	{"a job that was cut short goes on where it was, whatever was lost on the way (BT-2)", jobGoesOn},
	{"of one job, one process goes on", oneGoesOn},
	{"nothing comes back to a queue that is off, and a job stops when it is turned off", manyToOff},
	{"what cannot come back stays, and the others do", someRefused},
}

// plan plans a resubmit of queue's dead letters.
func (e *env) plan(queue string) broker.ResubmitJob {
	e.t.Helper()
	job, err := e.h.Broker.PlanResubmit(e.ctx, queue)
	if err != nil {
		e.t.Fatal(err)
	}
	return job
}

// resubmitMany runs job, and returns the numbers of the dead letters that were resubmitted and of those that were not.
func (e *env) resubmitMany(ctx context.Context, job *broker.ResubmitJob, o model.ResubmitOptions, after func(n int)) (back, refused []int64, err error) {
	err = e.h.Broker.ResubmitMany(ctx, job, o, func(seq int64, _ model.Receipt, err error) {
		if err != nil {
			refused = append(refused, seq)
			return
		}
		if back = append(back, seq); after != nil {
			after(len(back))
		}
	})
	return back, refused, err
}

// dying sends n messages m0, m1, … to queue and makes dead letters of them, the odd ones first.
func (e *env) dying(queue string, n int) {
	e.t.Helper()
	seqs := e.send(queue, numbered("m", n)...)
	for _, odd := range []int{1, 0} {
		for i, seq := range seqs {
			if i%2 == odd {
				e.bury(queue, seq)
			}
		}
	}
}

func manyComeBack(e *env) {
	e.dying(plainQueue, 6)
	job := e.plan(plainQueue)
	e.bury(plainQueue, e.send(plainQueue, "later")...)
	job.Letters, job.Choice = 5, "not|m3"
	back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{Wanted: func(m *broker.Message) bool { return m.MessageID != "m3" }}, nil)
	e.equal("came back", []any{back, refused, err, job.Moved}, []any{[]int64{1, 2, 3, 5, 6}, []int64(nil), nil, 5})
	e.equal("dead", e.walk(plainQueue, model.DeadLetterWalk{}), "[m3 later]")
	w := e.open(plainQueue, 1)
	e.equal("in order", w.drain(), "[m0 m1 m2 m4 m5]")
	jobs, err := e.h.Broker.ResubmitJobs(e.ctx, plainQueue)
	e.equal("jobs that go on", []any{len(jobs), err}, []any{0, nil})
	e.equal("events", len(e.events(plainQueue, "resubmitted")), 1)
	again := e.plan(plainQueue)
	back, _, err = e.resubmitMany(e.ctx, &again, model.ResubmitOptions{Rate: 1000}, nil)
	e.equal("the rest", []any{len(back), err}, []any{2, nil})
	none := e.plan(plainQueue)
	back, _, err = e.resubmitMany(e.ctx, &none, model.ResubmitOptions{}, nil)
	e.equal("nothing", []any{len(back), err}, []any{0, nil})
	e.audit()
}

func jobGoesOn(e *env) {
	const many = 220
	e.dying(plainQueue, many)
	job := e.plan(plainQueue)
	job.Choice = "all"
	ctx, cut := context.WithCancel(e.ctx)
	e.h.LoseReply(1, 1)
	first, _, err := e.resubmitMany(ctx, &job, model.ResubmitOptions{Rate: 400}, func(n int) {
		if n == 60 {
			cut()
		}
	})
	if !errors.Is(err, context.Canceled) || len(first) < 60 || len(first) == many {
		e.t.Fatalf("cut short behind %d: %v", len(first), err)
	}
	e.bury(plainQueue, e.send(plainQueue, "later")...)
	jobs, err := e.h.Peer.ResubmitJobs(e.ctx, plainQueue)
	if err != nil || len(jobs) != 1 || jobs[0].Choice != "all" || jobs[0].Moved != int64(len(first)) || jobs[0].Letters != many || jobs[0].Name != job.Name {
		e.t.Fatalf("the job is told as %+v, %v", jobs, err)
	}
	e.h.LoseCall(0, 1)
	second, refused, err := e.resubmitMany(e.ctx, &jobs[0], model.ResubmitOptions{}, nil)
	e.equal("the rest", []any{len(first) + len(second), len(refused), err, jobs[0].Moved}, []any{many, 0, nil, many})
	e.equal("dead", e.walk(plainQueue, model.DeadLetterWalk{}), "[later]")
	e.equal("each once, in order", e.drainAll(plainQueue), fmt.Sprint(numbered("m", many)))
	e.audit()
}

func oneGoesOn(e *env) {
	e.dying(plainQueue, 60)
	job := e.plan(plainQueue)
	early := job
	ctx, cut := context.WithCancel(e.ctx)
	_, _, err := e.resubmitMany(ctx, &job, model.ResubmitOptions{}, func(int) { cut() })
	e.equal("cut short", []any{errors.Is(err, context.Canceled), job.Moved > 0, job.Moved < 60}, "[true true true]")
	late := job
	_, _, err = e.resubmitMany(e.ctx, &early, model.ResubmitOptions{}, nil)
	e.wantErr("one that would begin it again", err, broker.ErrJobElsewhere)
	_, _, err = e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
	e.equal("one goes on", []any{job.Moved, err}, []any{60, nil})
	e.dying(plainQueue, 1)
	late.Last += 100
	_, _, err = e.resubmitMany(e.ctx, &late, model.ResubmitOptions{}, nil)
	e.wantErr("one that comes too late", err, broker.ErrJobElsewhere)
	e.equal("dead", len(e.dead(plainQueue)), 1)
	e.equal("each once", e.drainAll(plainQueue), fmt.Sprint(numbered("m", 60)))
}

func manyToOff(e *env) {
	e.dying(plainQueue, 10)
	job := e.plan(plainQueue)
	_, _, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{Rate: 16}, func(n int) {
		if n == 4 {
			e.status(plainQueue, broker.QueueDisabled)
		}
	})
	e.wantErr("turned off on the way", err, broker.ErrQueueDisabled)
	e.equal("came back", job.Moved, 4)
	_, err = e.h.Broker.PlanResubmit(e.ctx, plainQueue)
	e.wantErr("to a queue that is off", err, broker.ErrQueueDisabled)
	e.equal("it says what to do", contains(err.Error(), "parley queue enable plain"), true)
	e.status(plainQueue, broker.QueueActive)
	_, _, err = e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
	e.equal("and on", []any{job.Moved, err}, []any{10, nil})
	e.equal("each once", e.drainAll(plainQueue), fmt.Sprint(numbered("m", 10)))
}

func someRefused(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "talk")
	seqs := e.send(workQueue, "m0", "m1")
	e.bury(workQueue, e.stored(workQueue, "talk").SequenceNumber, seqs[0], seqs[1])
	e.dialog.end(e.dead(workQueue)[0].Conversation, 0)
	job := e.plan(workQueue)
	back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
	e.equal("came back and not", []any{back, len(refused), err, job.Refused}, []any{seqs, 1, nil, 1})
	e.audit()
}
