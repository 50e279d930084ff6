package brokertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// manyTransferRules test bulk resubmits of transfer dead letters, and their retention.
var manyTransferRules = []test{
	{"many transfer dead letters go to their queues, and what is not taken stays (FW-9)", func(e *env) {
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("second", false)}})
		e.refusedSends([]string{sinkQueue, "second"}, 4)
		e.status(sinkQueue, broker.QueueActive)
		job := e.plan(transferPath)
		e.refusedSends([]string{sinkQueue}, 1)
		e.status(sinkQueue, broker.QueueActive)
		back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
		e.equal("sent again", []any{len(back), len(refused), err, job.Letters, job.Moved, job.Refused}, []any{2, 2, nil, 4, 2, 2})
		e.transmitAll(plainQueue)
		e.equal("received", e.drainAll(sinkQueue), "[m0 m2]")
		left := e.dead(transferPath) // sorted below, since their order varies when their targets are on other nodes
		slices.SortFunc(left, func(a, b broker.Message) int { return strings.Compare(a.MessageID, b.MessageID) })
		e.equal("left, with one that came later", messageIDs(left), "[m0 m1 m3]")
		e.status("second", broker.QueueActive)
		job = e.plan(transferPath)
		job.Letters = 2
		back, _, err = e.resubmitMany(e.ctx, &job, model.ResubmitOptions{Wanted: func(m *broker.Message) bool { return m.Dead.Target == "second" }}, nil)
		e.transmitAll(plainQueue)
		e.equal("chosen by their queue", []any{len(back), err, e.drainAll("second")}, "[2 <nil> [m1 m3]]")
		e.audit()
	}},
	{"a job with transfer dead letters that was cut short goes on where it was, whatever was lost on the way (FW-9)", func(e *env) {
		const many = 130
		e.refusedSends([]string{sinkQueue}, many)
		e.status(sinkQueue, broker.QueueActive)
		job := e.plan(transferPath)
		ctx, cut := context.WithCancel(e.ctx)
		e.h.LoseReply(1, 1)
		first, _, err := e.resubmitMany(ctx, &job, model.ResubmitOptions{}, func(int) { cut() })
		if !errors.Is(err, context.Canceled) || len(first) == 0 || len(first) == many {
			e.t.Fatalf("cut short behind %d: %v", len(first), err)
		}
		jobs, err := e.h.Peer.ResubmitJobs(e.ctx, transferPath)
		others, _ := e.h.Peer.ResubmitJobs(e.ctx, plainQueue)
		if err != nil || len(jobs) != 1 || len(others) != 0 {
			e.t.Fatalf("jobs are told as %v and %v, %v", jobs, others, err)
		}
		e.h.LoseCall(0, 1)
		second, refused, err := e.resubmitMany(e.ctx, &jobs[0], model.ResubmitOptions{}, nil)
		e.equal("the rest", []any{len(first) + len(second), len(refused), err}, []any{many, 0, nil})
		e.transmitAll(plainQueue)
		e.equal("each once, in order", e.drainAll(sinkQueue), fmt.Sprint(numbered("m", many)))
		e.audit()
	}},
	{"a transfer dead letter that no subscription of its topic wants stays (FW-9)", func(e *env) {
		e.topic(broker.Topic{}, sub("s", broker.Rule{Name: "r", SQL: "sys.MessageId = 'wanted'"}))
		e.status(newsTopic, broker.QueueDisabled)
		refusedSend(e, sendTo(newsTopic, "other"))
		refusedSend(e, sendTo(newsTopic, "wanted"))
		e.status(newsTopic, broker.QueueActive)
		_, err := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.wantErr("alone", err, broker.ErrNoSubscription)
		job := e.plan(transferPath)
		back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
		e.equal("sent again", []any{back, refused, err}, []any{[]int64{2}, []int64{1}, nil})
		e.transmitAll(plainQueue)
		e.keep()
		e.equal("received", e.drainAll(path("s")), "[wanted]")
		e.equal("left", messageIDs(e.dead(transferPath)), "[other]")
		e.audit()
	}},
	{"transfer dead letters are deleted when their time is over, and so is what could not be forwarded (BT-1)", func(e *env) {
		e.chain("a", sinkQueue)
		for _, q := range []string{"a", plainQueue} {
			e.alter(q, func(q *broker.QueueSettings) { q.KeepDead = 24 * time.Hour })
		}
		e.refusedSends([]string{sinkQueue}, 3)
		e.send("a", "m")
		e.forwarded("a")
		e.advance(23 * time.Hour) // not quite a day, since waiting for the forward has advanced the clock too
		e.equal("not before", []any{len(e.dead(transferPath)), len(e.dead("a"))}, "[3 1]")
		e.h.Advance(time.Hour)
		e.keep()
		e.equal("then", []any{len(e.dead(transferPath)), len(e.dead("a"))}, "[0 0]")
		e.equal("counted", e.events(plainQueue, "dead_letters_forgotten")[0].Fields["messages"], int64(3))
		e.audit()
	}},
	{"dead letters that are chosen are deleted, but what somebody has", func(e *env) {
		e.dying(plainQueue, 120)
		held := e.token.take(broker.FormatDeadLetterPath(plainQueue), 1, "m1")[0]
		plan, err := e.h.Broker.PlanPurge(e.ctx, broker.FormatDeadLetterPath(plainQueue))
		e.must(err)
		e.bury(plainQueue, e.send(plainQueue, "later")...)
		e.h.LoseReply(1, 1)
		odd := model.DeadLetterWalk{Last: plan.Last, Wanted: func(m *broker.Message) bool { return m.Dead.Reason == "R0" }}
		n, err := e.h.Broker.Discard(e.ctx, plainQueue, odd, 60)
		e.equal("deleted", []any{n, err}, "[59 <nil>]")
		e.equal("left", []any{len(e.dead(plainQueue)), len(e.events(plainQueue, "purged"))}, "[62 1]")
		e.token.settle(broker.FormatDeadLetterPath(plainQueue), held.Token, release(held.Unit), model.Released)
		n, err = e.h.Broker.Discard(e.ctx, plainQueue, odd, 1)
		e.equal("when it was given back", []any{n, err}, "[1 <nil>]")
		e.audit()
	}},
}

// refusedSends has a handler of plainQueue send m0, m1, … to queues in turn, all of which are disabled.
func (e *env) refusedSends(queues []string, n int) {
	e.t.Helper()
	for _, q := range queues {
		e.status(q, broker.QueueDisabled)
	}
	e.send(plainQueue, "go")
	w := e.open(plainQueue, 1)
	var all []model.Effect
	for i := range n {
		all = append(all, sendTo(queues[i%len(queues)], fmt.Sprint("m", i)))
	}
	w.commit(w.one("go"), all...)
	w.close()
	e.keep()
}
