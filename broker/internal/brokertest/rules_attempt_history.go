package brokertest

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"parley/internal/model"
)

// attemptHistoryRules test a dead letter's history of attempts.
var attemptHistoryRules = []test{
	{"a dead letter tells of its last ten attempts, in few bytes (BT-11)", lastTen},
	{"each way to fail stands in the history, and a resubmit starts it anew", historyOfWays},
	{"a dead letter always says where it comes from (BT-19)", whereFrom},
}

func lastTen(e *env) {
	const deliveries = model.MaxAttempts + 3
	e.limit(deliveries)
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	for n := 1; n <= deliveries; n++ {
		e.h.Advance(time.Second)
		st := failure(w.one("m"))
		st.FailText = fmt.Sprintf("%d %s%s", n, strings.Repeat("|,&%", n%4), strings.Repeat("é", 3000))
		st.Ran = &model.Ran{Digest: fmt.Sprintf("digest-%d", n), TraceID: fmt.Sprintf("trace-%d", n)}
		w.settle(st)
		if n == 2 {
			m, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 1)
			if err != nil || len(m) != 1 || len(m[0].Attempts) != 2 || !strings.HasPrefix(m[0].LastError, "HandlerError: 2 |") {
				e.t.Fatalf("peek after two failures: %+v, %v", m, err)
			}
		}
	}
	d := e.dead(plainQueue)[0].Dead
	e.equal("attempts", len(d.Attempts), model.MaxAttempts)
	for i, a := range d.Attempts {
		n := i + 1 + deliveries - model.MaxAttempts
		e.equal("attempt", []any{a.Outcome, a.Digest, a.TraceID, a.Host != "", a.At}, []any{
			model.ReasonHandlerError,
			fmt.Sprintf("digest-%d", n), fmt.Sprintf("trace-%d", n), true, d.At.Add(-time.Duration(model.MaxAttempts-1-i) * time.Second),
		})
		if want := fmt.Sprintf("%d %sé", n, strings.Repeat("|,&%", n%4)); !strings.HasPrefix(a.Text, want) || !utf8.ValidString(a.Text) || len(a.Text) > model.MaxAttemptText {
			e.t.Fatalf("the text of attempt %d has %d bytes: %q, want %q first", n, len(a.Text), a.Text, want)
		}
	}
	e.equal("the last error is whole", utf8.RuneCountInString(d.LastError) > 3000, true)
	e.audit()
}

// outcomes are those of the attempts at the only dead letter of plainQueue.
func outcomes(e *env) []string {
	e.t.Helper()
	d := e.dead(plainQueue)
	e.equal("dead letters", len(d), 1)
	var all []string
	for _, a := range d[0].Dead.Attempts {
		all = append(all, a.Outcome)
	}
	return all
}

func historyOfWays(e *env) {
	e.send(plainQueue, "m")
	w := e.open(plainQueue, 1)
	w.fail(w.one("m"))
	w.one("m") // its host dies
	e.expire()
	e.lose(3, true)
	d := e.token.take(plainQueue, 1, "m")[0]
	e.token.settle(plainQueue, d.Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Mine"}, model.DeadLettered)
	e.equal("by a receiver", outcomes(e), "[HandlerError HostCrash LeaseLost DeadLettered]")
	last := e.dead(plainQueue)[0].Dead
	e.equal("the last", []any{last.Attempts[3].Text, last.Attempts[3].Host != "", strings.HasPrefix(last.LastError, "LeaseLost: ")}, "[Mine true true]")
	if _, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1); err != nil {
		e.t.Fatal(err)
	}
	w = e.open(plainQueue, 1)
	w.commit(w.one("m"), bury(0, "Single"))
	e.equal("by a handler that commits, after a resubmit", outcomes(e), "[DeadLettered]")
	e.equal("records", e.snapshot(plainQueue).Attempts, 0)
	e.audit()
}

func whereFrom(e *env) {
	seqs := e.sendSession(plainQueue, "s", "m")
	sent := e.stored(plainQueue, "m").EnqueuedAt
	e.h.Advance(time.Minute)
	if err := e.h.Broker.DeadLetterMessage(e.ctx, plainQueue, seqs[0], "", ""); err != nil {
		e.t.Fatal(err)
	}
	m := e.dead(plainQueue)[0]
	e.equal("it says", []any{m.Dead.Source, m.SequenceNumber, m.EnqueuedAt, m.Dead.At, m.DeliveryCount, len(m.Dead.Attempts)},
		[]any{plainQueue, seqs[0], sent, sent.Add(time.Minute), 0, 0})
}
