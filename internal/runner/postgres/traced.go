package postgres

import (
	"slices"
	"time"

	"parley/host"
	"parley/internal/model"
)

// What is kept of an attempt's statements for its trace.
const (
	maxTracedStatements = 100
	maxTracedText       = 2 << 10
)

// statementMeter is a host.AttemptSpan that measures the statements which the attempt's result will lack.
type statementMeter interface {
	MeasureOmitted(*model.SQLCall)
}

// tracedStatements keeps the failed and the slowest statements of an attempt, in their order.
type tracedStatements struct {
	meter   statementMeter // may be nil
	kept    []model.SQLCall
	omitted int
}

func (t *tracedStatements) add(call model.SQLCall) {
	if t.kept = append(t.kept, call); len(t.kept) <= maxTracedStatements {
		return
	}
	i := t.leastNeeded()
	if t.meter != nil {
		t.meter.MeasureOmitted(&t.kept[i])
	}
	t.kept = slices.Delete(t.kept, i, i+1)
	t.omitted++
}

// leastNeeded returns the index of the quickest statement that is not among the latest failures. Those get half of the room, so that many
// expected errors cannot hide a slow statement.
func (t *tracedStatements) leastNeeded() int {
	found, shortest, failures := -1, time.Duration(0), 0
	for i := len(t.kept) - 1; i >= 0; i-- {
		call := &t.kept[i]
		failedItself := call.State != "" && call.State != stateInFailedTransaction
		if failedItself && failures < maxTracedStatements/2 {
			failures++
		} else if took := call.End.Sub(call.Start); found < 0 || took < shortest {
			found, shortest = i, took
		}
	}
	return found
}

func (t *tracedStatements) report(res *host.Result) {
	for i := range t.kept {
		t.kept[i].Span = res.Telemetry.SpanPosition(t.kept[i].Span)
	}
	res.Statements, res.OmittedStatements = t.kept, t.omitted
}
