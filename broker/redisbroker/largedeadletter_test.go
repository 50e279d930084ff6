package redisbroker

import (
	"fmt"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestMaintenanceReadsNoDeadLetterForItsID(t *testing.T) {
	const size = 100_000
	x := newRig(t, metered)
	x.send("q", 1, broker.Outgoing{Body: make([]byte, size)})
	got, err := x.b.Receive(t.Context(), "q", model.ReceiveOptions{Max: 1})
	x.ok(err)
	_, err = x.b.Settle(t.Context(), "q", got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"})
	x.ok(err)
	x.ok(x.server().Del(t.Context(), "meter").Err())
	_, err = x.b.Sweep(t.Context(), []string{"q"})
	x.ok(err)
	calls := x.server().LRange(t.Context(), "meter", 0, -1).Val()
	for _, call := range calls {
		var script string
		var values, bytes int
		if _, err := fmt.Sscan(call, &script, &values, &bytes); err != nil || bytes >= size {
			t.Errorf("%s exchanged %d bytes (%v)", script, bytes, err)
		}
	}
	if len(calls) == 0 {
		t.Error("no script was called")
	}
}
