package brokertest

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// reasonRules are about the counts of dead letters by their reasons.
var reasonRules = []test{
	{"dead letters are counted by reason, those that are there and those that ever were (BT-10)", func(e *env) {
		is := func(what, want string) {
			e.t.Helper()
			text := ""
			for _, r := range e.queue(plainQueue).DeadReasons {
				text += fmt.Sprintf("%s %d of %d. ", r.Reason, r.Now, r.Ever)
			}
			e.equal(what, text, want)
			e.audit()
		}
		is("none", "")
		e.send(plainQueue, "a", "b", "c", "d", "e", "f")
		w := e.open(plainQueue, 1)
		for _, reason := range [][2]string{{"a", "X"}, {"b", "X"}, {"c", "Y|1"}, {"d", "X"}, {"e", "X"}, {"f", "Z"}} {
			w.commit(w.one(reason[0]), bury(0, reason[1]))
		}
		w.close()
		is("all there", "X 4 of 4. Y|1 1 of 1. Z 1 of 1. ")
		_, err := e.h.Broker.Resubmit(e.ctx, plainQueue, 1)
		e.equal("resubmit", err, nil)
		is("one resubmitted", "X 3 of 4. Y|1 1 of 1. Z 1 of 1. ")
		path := broker.FormatDeadLetterPath(plainQueue)
		e.equal("delete", e.h.Broker.DeleteMessage(e.ctx, path, 3), nil)
		is("one deleted", "X 3 of 4. Z 1 of 1. Y|1 0 of 1. ")
		for _, d := range e.token.take(path, 2, "b", "d") {
			e.token.settle(path, d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}, model.Committed)
		}
		is("two received", "X 1 of 4. Z 1 of 1. Y|1 0 of 1. ")
		_, err = e.h.Broker.Purge(e.ctx, path)
		e.equal("purge", err, nil)
		is("purged", "X 0 of 4. Y|1 0 of 1. Z 0 of 1. ")
	}},
}
