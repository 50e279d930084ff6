package view

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"parley/api"
	"parley/internal/model"
)

func TestAWaitIsDrawnBeforeItsAttempt(t *testing.T) {
	end := time.Unix(100, 0)
	p := NewWaterfall([]api.TraceStep{{Step: "message"}, {Depth: 1, Step: model.StepAttempt, Time: api.Time(end), Duration: time.Second, Wait: 3}})
	message, attempt := p.Rows[0], p.Rows[1]
	if p.Duration != 4*time.Second || message.X != 0 || attempt.Offset != 3*time.Second {
		t.Errorf("the trace takes %v, its message begins at %v %%, and the attempt after %v", p.Duration, message.X, attempt.Offset)
	}
	if attempt.WaitX != 0 || math.Abs(attempt.WaitWidth-attempt.X) > 0.01 {
		t.Errorf("the wait is drawn from %v for %v, and the attempt from %v", attempt.WaitX, attempt.WaitWidth, attempt.X)
	}
}

func TestAWaterfallHasItsOutcomeOnTopAndBarsForALoadAndABackoff(t *testing.T) {
	at := func(second int64) api.Time { return api.Time(time.Unix(100+second, 0)) }
	attempt := func(n int, ends int64, outcome string) api.TraceStep {
		return api.TraceStep{Depth: 2, Step: model.StepAttempt, Delivery: n, Time: at(ends), Duration: time.Second, Outcome: outcome}
	}
	cold, late, immediate := attempt(1, 4, "rolled_back"), attempt(2, 11, "rolled_back"), attempt(3, 12, "committed")
	cold.Wait, cold.Loading, cold.SinceLoad, late.Wait = 3, 1.5, 1, 2
	p := NewWaterfall([]api.TraceStep{{Step: model.StepSend, Time: at(0)}, {Depth: 1, Step: "message", Outcome: "committed"}, cold, late, immediate})
	var got []string
	for _, row := range p.Rows {
		got = append(got, fmt.Sprint(row.Step, " ", row.Offset, "+", row.Duration))
	}
	want := []string{"send 0s+0s", "message 0s+0s", "load 500ms+1.5s", "attempt 3s+1s", "backoff 4s+4s", "attempt 10s+1s", "attempt 11s+1s"}
	if !slices.Equal(got, want) || p.Rows[0].Ending != "committed" {
		t.Errorf("got %q with the ending %q, want %q", got, p.Rows[0].Ending, want)
	}
}
