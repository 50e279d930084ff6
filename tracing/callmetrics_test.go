package tracing

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestCallsAndStatementsAreTimedOnce(t *testing.T) {
	for _, traces := range []bool{true, false} {
		b := setup(t, func(o *PipelineOptions) {
			if o.Prometheus = "127.0.0.1:0"; !traces {
				o.Exporter = nil
			}
		})
		result := func(v model.Verdict) *host.Result {
			return &host.Result{
				Settlement: model.Settlement{Verdict: v},
				Calls:      []model.HTTPCall{{Method: "POST", Host: "api.test", Port: 443, Status: 200, Start: epoch, End: epoch.Add(2 * time.Second)}},
				Statements: []model.SQLCall{{Database: "shop", Text: "update t", Start: epoch, End: epoch.Add(3 * time.Second)}},
			}
		}
		for _, commitFails := range []bool{false, true} {
			unit := &model.Unit{Messages: []broker.Message{message("m1", 0, nil)}}
			span := b.Observer().Attempt(&host.Attempt{Queue: "orders", Plugin: "stock", Number: 1, Unit: unit, Start: epoch})
			span.Ran(result(model.VerdictCommit))
			consequence := model.Committed
			if commitFails {
				span.(host.Revised).Revise(result(model.VerdictRollback))
				consequence = model.RolledBack
			}
			span.Settled(host.Settled{Consequence: consequence})
		}
		got := page(t, b)
		for _, want := range []string{
			`http_client_request_duration_seconds_sum\{.*server_address="api.test".*\} 4\n`,
			`db_client_operation_duration_seconds_sum\{db_operation_name="UPDATE".*\} 6\n`,
		} {
			if !regexp.MustCompile(want).MatchString(got) {
				t.Errorf("traces %t: no %s in\n%s", traces, want, got)
			}
		}
	}
}

func TestCallsHaveBoundedSeries(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	var res host.Result
	for i := range 3 * maxReasonsOfQueue {
		res.Calls = append(res.Calls, model.HTTPCall{Method: fmt.Sprint("M", i), Host: fmt.Sprintf("c%d.test", i), Port: 1 + i, Status: 600 + i%100})
		res.Statements = append(res.Statements, model.SQLCall{Database: "shop", Text: "call p()", State: fmt.Sprintf("P%04d", i)})
	}
	b.deliver([]broker.Message{message("m1", 0, nil)}, res, model.Committed)
	for _, name := range []string{"http_client_request_duration_seconds_count", "db_client_operation_duration_seconds_count"} {
		if n := strings.Count(page(t, b), name); n != maxReasonsOfQueue+1 {
			t.Errorf("%s has %d series, want %d and one for the rest", name, n, maxReasonsOfQueue)
		}
	}
}
