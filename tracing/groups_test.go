package tracing

import (
	"context"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/metric"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func groupOfTenants(queue string) string {
	if strings.HasPrefix(queue, "t-") {
		return "t-*"
	}
	return ""
}

func TestAGroupSharesItsSeriesAndNotItsSpans(t *testing.T) {
	var queues []model.QueueMeasures
	var monitors []host.MonitorInfo
	paused := model.QueueMeasures{}
	paused.Name, paused.Counts.Ready, paused.Status = "t-paused", 100, broker.QueueReceiveDisabled
	queues = append(queues, paused)
	for n, name := range []string{"t-a", "t-b", "t-c", "orders"} {
		q := model.QueueMeasures{Arrived: 10}
		q.Name, q.Counts.Ready, q.Status = name, int64(n+1), []broker.QueueStatus{broker.QueueOff, broker.QueueActive}[n%2]
		queues, monitors = append(queues, q), append(monitors, host.MonitorInfo{Queue: name, Plugin: name, Running: 2})
	}
	b := setup(t, func(o *PipelineOptions) {
		o.Prometheus, o.GroupOf = "127.0.0.1:0", groupOfTenants
		o.Measure = func(context.Context) (model.Measures, error) { return model.Measures{Queues: queues}, nil }
	})
	b.Watch(func() []host.MonitorInfo { return monitors })
	for n, name := range []string{"t-a", "t-b", "t-c"} {
		latency := measured("histogram", "latency", 1)
		latency.Bounds = []float64{float64(n + 1)}
		result := host.Result{
			Settlement: model.Settlement{Verdict: model.VerdictCommit, Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: name}}},
			Calls:      []model.HTTPCall{{Method: "GET", Host: "example.com"}}, Statements: []model.SQLCall{{Text: "SELECT 1"}},
			Telemetry: &host.GuestTelemetry{Digest: name, Stable: true, Metrics: []host.GuestSeries{measured("counter", "paid", 2), latency}},
		}
		s := b.Observer().Attempt(&host.Attempt{Queue: name, Plugin: name, Digest: name, Number: 1, Unit: &model.Unit{Messages: jobMessage("a")}, Start: epoch})
		s.Ran(&result)
		s.Settled(host.Settled{Consequence: []model.Consequence{model.Committed, model.DeadLettered}[n%2]})
		b.LeaseLost(name+"/$DeadLetterQueue", "", 1)
	}
	for _, line := range strings.Split(page(t, b), "\n") {
		if strings.Contains(strings.ReplaceAll(line, `"t-*`, ""), `"t-`) {
			t.Errorf("a series names a member: %s", line)
		}
	}
	wantSamples(t, b, `^parley_queue_messages\{.*"ready"`, "destination_name", "t-* 2", "orders 4")
	wantSamples(t, b, `^parley_queue_messages\{.*"stopped"`, "destination_name", "t-* 104")
	wantSamples(t, b, `^parley_template_plugins\{`, "parley_state", "active 1", "off 2", "paused 1")
	wantSamples(t, b, `^parley_queue_off\{`, "destination_name", "t-* 1", "orders 0")
	wantSamples(t, b, `^parley_queue_paused\{`, "destination_name")
	wantSamples(t, b, "^parley_queue_arrivals_total", "destination_name", "t-* 0", "orders 10") // a sum would fall at a restart that follows a deletion
	wantSamples(t, b, "^paid_total", "parley_plugin", "t-* 6")
	wantSamples(t, b, "^latency_count", "parley_plugin", "t-* 3")
	wantSamples(t, b, "^messaging_client_consumed_messages_total", "messaging_destination_template", "t-* 3")
	if s := b.named("process t-a"); value(s, "messaging.destination.name") != "t-a" || value(s, "messaging.destination.template") != "t-*" {
		t.Errorf("the span has %v", s.Attributes)
	}
}

type lastObserved struct {
	metric.Observer
	value int64
}

func (o *lastObserved) ObserveInt64(_ metric.Int64Observable, n int64, _ ...metric.ObserveOption) {
	o.value = n
}

func TestAGroupsCounterNeverFalls(t *testing.T) {
	totals, o := newGroupTotals(groupOfTenants), new(lastObserved)
	var counter struct{ metric.Int64ObservableCounter }
	for _, step := range []struct {
		what    string
		members map[string]int64
		isWhole bool
		want    int64
	}{
		{"before all were read", map[string]int64{"t-a": 5}, false, 0},
		{"at first", map[string]int64{"t-a": 5, "t-b": 2}, true, 7},
		{"one cannot be read", map[string]int64{"t-b": 3}, false, 8},
		{"it is back", map[string]int64{"t-a": 6, "t-b": 3}, true, 9},
		{"it is deleted", map[string]int64{"t-b": 3}, true, 9},
		{"its name is used again", map[string]int64{"t-a": 1, "t-b": 3}, true, 10},
		{"all are gone", nil, true, 10},
	} {
		for name, n := range step.members {
			totals.subject(o, name, "").count(counter, n)
		}
		if totals.flush(o, step.isWhole); o.value != step.want {
			t.Errorf("%s: got %d, want %d", step.what, o.value, step.want)
		}
	}
	if len(totals.last) > 0 {
		t.Errorf("it remembers %v", totals.last)
	}
}

func TestAGroupCountsNoHistoryOfItsMembers(t *testing.T) {
	group, o := "t-*", new(lastObserved)
	totals := newGroupTotals(func(string) string { return group })
	totals.skipsHistory = true
	var counter struct{ metric.Int64ObservableCounter }
	for _, step := range []struct {
		what, group          string
		created, value, want int64
	}{
		{"at the host's start", "t-*", 1, 50, 0},
		{"one more", "t-*", 1, 51, 1},
		{"its template is removed", "*", 1, 51, 0},
		{"it is created again between two collections", "*", 2, 3, 3},
	} {
		group = step.group
		clear(totals.counters) // so that only the increase is observed
		s := totals.subject(o, "t-a", "")
		s.member.created = step.created
		s.count(counter, step.value)
		if totals.flush(o, true); o.value != step.want {
			t.Errorf("%s: got %d, want %d", step.what, o.value, step.want)
		}
	}
}

func TestTheCountersOfJobsStartAtZero(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) {
		o.Prometheus, o.GroupOf = "127.0.0.1:0", groupOfTenants
		o.Measure = func(context.Context) (m model.Measures, _ error) {
			for _, name := range []string{"t-idle", "nightly", "elsewhere"} {
				q := model.QueueMeasures{JobCounts: map[broker.JobStatus]int64{}}
				q.Name = name
				m.Queues = append(m.Queues, q)
			}
			return m, nil
		}
	})
	b.Watch(func() []host.MonitorInfo { return []host.MonitorInfo{{Queue: "nightly", Plugin: "p", Digest: "d1"}} })
	page(t, b) // a collection makes them, and the next has them at the latest
	wantSamples(t, b, "^parley_jobs_failed_total", "parley_plugin_digest", "* 0", "d1 0")
	wantSamples(t, b, `^parley_job_duration_seconds_count.*"failed"`, "destination_name", "t-* 0", "nightly 0")
	wantSamples(t, b, `^parley_readers\{`, "parley_plugin", "t-* 0", "p 0")
}

func TestAGroupCountsWhatHappensBeforeTheFirstScrape(t *testing.T) {
	var q model.QueueMeasures
	q.Name, q.DeadReasons = "t-a", []broker.ReasonCount{{Reason: "Bug", Ever: 50}}
	b := setup(t, func(o *PipelineOptions) {
		o.Prometheus, o.GroupOf = "127.0.0.1:0", groupOfTenants
		o.Measure = func(context.Context) (model.Measures, error) {
			return model.Measures{Queues: []model.QueueMeasures{q}}, nil
		}
	})
	q.DeadReasons = []broker.ReasonCount{{Reason: "Bug", Ever: 53}}
	wantSamples(t, b, "^parley_queue_dead_letters_added_total", "destination_name", "t-* 0") // a rate query misses the first sample
	wantSamples(t, b, "^parley_queue_dead_letters_added_total", "destination_name", "t-* 3")
}

func TestAPausedMemberRaisesNoFlagOfItsGroup(t *testing.T) {
	for status, want := range map[broker.QueueStatus]string{broker.QueueActive: "t-* 1", broker.QueueReceiveDisabled: "t-* 0"} {
		q := model.QueueMeasures{
			JobCounts: map[broker.JobStatus]int64{}, UnsentRuns: map[string]int64{}, HasBlockedSchedule: new(true), HasLoneFailure: new(true), IsStalled: new(true),
		}
		q.Name, q.Status, q.MaxSize, q.QuotaBytes, q.Counts.Total, q.Expired, q.At, q.ExpiredAt = "t-a", status, 100, 100, 1, 1, epoch, epoch
		q.Blocked = []broker.BlockedTask{{Task: "forwarding"}}
		b := setup(t, func(o *PipelineOptions) {
			o.Prometheus, o.GroupOf = "127.0.0.1:0", groupOfTenants
			o.Measure = func(context.Context) (model.Measures, error) {
				return model.Measures{Queues: []model.QueueMeasures{q}}, nil
			}
		})
		for _, name := range []string{
			metricNames.ScheduleBlocked, metricNames.LastJobFailed, metricNames.QueueFull, metricNames.QueueLosing, metricNames.QueueStalled, metricNames.QueueBlocked,
		} {
			wantSamples(t, b, "^"+strings.ReplaceAll(name, ".", "_")+`\{`, "destination_name", want)
		}
	}
}
