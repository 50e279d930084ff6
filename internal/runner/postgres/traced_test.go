package postgres

import (
	"slices"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
)

func TestATraceKeepsTheSlowAndTheFailedStatement(t *testing.T) {
	t.Parallel()
	for _, stateOfMost := range []string{"", "23505"} {
		var traced tracedStatements
		run := func(times int, text, state string, took time.Duration) {
			for range times {
				traced.add(model.SQLCall{Text: text, State: state, End: time.Time{}.Add(took), Span: 2})
			}
		}
		run(300, "usual", stateOfMost, time.Millisecond)
		run(1, "slow", "", time.Second)
		run(300, "usual", stateOfMost, time.Millisecond)
		run(1, "failed", "22012", 0)
		run(300, "usual", stateInFailedTransaction, time.Millisecond)
		res := host.Result{Telemetry: &host.GuestTelemetry{SpanPositions: []int32{0, 0, 1}}}
		traced.report(&res)
		kept := slices.DeleteFunc(res.Statements, func(c model.SQLCall) bool { return c.Text == "usual" })
		if len(kept) != 2 || kept[0].Text != "slow" || kept[0].Span != 1 || res.OmittedStatements != 902-maxTracedStatements {
			t.Errorf("among %q: kept %+v, and omitted %d", stateOfMost, kept, res.OmittedStatements)
		}
	}
}
