package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
)

// scheduledRules test scheduled messages and their cancellation.
var scheduledRules = []test{
	{"scheduled messages are cancelled by the numbers of their receipts, all or none (SC-4)", cancelAllOrNone},
	{"a cancellation whose reply is lost happens once", func(e *env) {
		seqs := e.later(time.Hour, "m0", "m1")
		e.h.LoseReply(0, 1)
		if err := e.h.Broker.Cancel(e.ctx, plainQueue, seqs[0]); err != nil {
			e.t.Fatal(err)
		}
		e.equal("left", e.queue(plainQueue).Counts.Scheduled, 1)
		e.audit()
	}},
	{"scheduled messages are peeked page by page, by their numbers (SC-2)", func(e *env) {
		for i := range 5 { // the later they were sent, the sooner they are due
			e.later(time.Hour-time.Duration(i)*time.Minute, fmt.Sprint("s", i))
			e.send(plainQueue, fmt.Sprint("p", i))
		}
		var got []string
		for from := int64(0); ; {
			page, err := e.h.Broker.Peek(e.ctx, plainQueue, from, 3)
			if err != nil {
				e.t.Fatal(err)
			}
			if len(page) == 0 {
				break
			}
			for i := range page {
				got = append(got, page[i].MessageID)
			}
			from = page[len(page)-1].SequenceNumber + 1
		}
		e.equal("pages", got, "[s0 p0 s1 p1 s2 p2 s3 p3 s4 p4]")
	}},
}

// later sends messages to plainQueue that become ready after delay, and returns the numbers of their receipts.
func (e *env) later(delay time.Duration, ids ...string) []int64 {
	e.t.Helper()
	msgs := make([]broker.Outgoing, len(ids))
	for i, id := range ids {
		msgs[i] = message(id)
		msgs[i].Delay = delay
	}
	rs, err := e.h.Broker.Send(e.ctx, plainQueue, msgs...)
	if err != nil {
		e.t.Fatalf("send %v: %v", ids, err)
	}
	seqs := make([]int64, len(rs))
	for i := range rs {
		seqs[i] = rs[i].SequenceNumber
	}
	return seqs
}

func cancelAllOrNone(e *env) {
	soon, seqs, plain := e.later(time.Minute, "soon")[0], e.later(time.Hour, "m0", "m1", "m2"), e.send(plainQueue, "p")[0]
	e.advance(2 * time.Minute)
	for what, n := range map[string]int64{"one whose time has come": soon, "one that was never scheduled": plain, "one that never was": 99} {
		err := e.h.Broker.Cancel(e.ctx, plainQueue, seqs[0], n, seqs[1])
		e.wantErr("together with "+what, err, broker.ErrUnknownMessage)
		e.equal(fmt.Sprintf("%v names it alone", err), contains(err.Error(), fmt.Sprintf(": %d;", n)), true)
		e.equal("untouched", e.queue(plainQueue).Counts.Scheduled, 3)
	}
	e.status(plainQueue, broker.QueueDisabled)
	if err := e.h.Broker.Cancel(e.ctx, plainQueue, seqs[2], seqs[0], seqs[2]); err != nil {
		e.t.Fatal(err)
	}
	e.status(plainQueue, broker.QueueActive)
	e.audit()
	e.wantErr("again", e.h.Broker.Cancel(e.ctx, plainQueue, seqs[0]), broker.ErrUnknownMessage)
	e.wantErr("of no queue", e.h.Broker.Cancel(e.ctx, "nowhere", 1), broker.ErrUnknownEntity)
	e.wantErr("of dead letters", e.h.Broker.Cancel(e.ctx, broker.FormatDeadLetterPath(plainQueue), 1), broker.ErrInvalid)
	e.wantErr("too many", e.h.Broker.Cancel(e.ctx, plainQueue, make1001()...), broker.ErrInvalid)
	e.advance(time.Hour)
	e.equal("received", e.drainAll(plainQueue), "[p soon m1]")
	e.audit()
}

// make1001 returns one more number than one call may cancel.
func make1001() []int64 {
	all := make([]int64, 1001)
	for i := range all {
		all[i] = int64(i)
	}
	return all
}
