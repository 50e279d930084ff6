package tracing

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// jobMessage is the message of a job that was enqueued 90 s ago.
func jobMessage(id string) []broker.Message {
	m := message(id, 0, nil)
	m.JobUID, m.EnqueuedAt = "1", time.Now().Add(-90*time.Second)
	return []broker.Message{m}
}

// samples returns the lines of the page that match, each as the values of its labels of that name, and its value.
func samples(page, match, labels string) (found []string) {
	for line := range strings.Lines(page) {
		if regexp.MustCompile(match).MatchString(line) {
			var words []string
			for _, label := range regexp.MustCompile(`(?:`+labels+`)="([^"]*)"`).FindAllStringSubmatch(line, -1) {
				words = append(words, label[1])
			}
			found = append(found, strings.Join(append(words, strings.Fields(line)[1]), " "))
		}
	}
	slices.Sort(found)
	return found
}

func TestJobsAreMeasuredByHowTheyEnd(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) {
		o.Prometheus = "127.0.0.1:0"
		o.Measure = func(context.Context) (model.Measures, error) {
			evicted := broker.FinishedJobs{EvictedEarly: map[string]int64{"maxmemory": 7}}
			return model.Measures{Queues: []model.QueueMeasures{
				{QueueInfo: broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "plain"}}},
				{QueueInfo: broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "orders"}, FinishedJobs: evicted}, JobCounts: map[broker.JobStatus]int64{broker.JobQueued: 2, broker.JobFailed: 0}},
			}}, nil
		}
	})
	b.deliver([]broker.Message{message("no job", 0, nil)}, host.Result{}, model.Committed)
	b.deliver(jobMessage("completes"), host.Result{}, model.Committed)
	b.deliver(jobMessage("goes on"), host.Result{Settlement: model.Settlement{Verdict: model.VerdictRelease}}, model.Released)
	b.deliver(jobMessage("fails"), failed(model.ReasonTrap, "unreachable"), model.DeadLettered)
	b.deliver(jobMessage("gives up"), host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter}}}}, model.Committed)
	b.deliver(jobMessage("interrupted"), host.Result{Settlement: model.Settlement{Verdict: model.VerdictRelease, JobCancelled: true}}, model.Released)
	late := b.Observer().Attempt(&host.Attempt{Queue: "orders", Plugin: "stock", Number: 1, Unit: &model.Unit{Messages: jobMessage("commit rejected")}, Start: epoch})
	late.Ran(&host.Result{})
	late.Settled(host.Settled{Consequence: model.Released, Err: broker.ErrJobCancelled})

	text := page(t, b)
	for _, c := range []struct {
		match, labels string
		want          []string
	}{
		{`^parley_queue_jobs\{`, "destination_name|parley_state", []string{"orders failed 0", "orders queued 2"}},
		{`^parley_queue_jobs_evicted_total\{`, "destination_name|parley_reason", []string{"orders maxmemory 7"}},
		{`^parley_attempts_total\{`, "error_type|parley_outcome", []string{"Trap dead_lettered 1", "cancelled 2", "committed 3", "released 1"}},
		{`^parley_jobs_failed_total\{.*parley_plugin_digest=`, "destination_name", []string{"orders 2"}},
		{`^parley_job_duration_seconds_count\{`, "parley_state", []string{"cancelled 2", "completed 1", "failed 2"}},
		{`^parley_job_duration_seconds_bucket\{.*"completed".*le="(60|3600)(\.0)?"`, "parley_state", []string{"completed 0", "completed 1"}},
	} {
		if d := cmp.Diff(c.want, samples(text, c.match, c.labels)); d != "" {
			t.Errorf("%s (-want +got):\n%s", c.match, d)
		}
	}
}

func TestCancelledAttemptIsKeptForTheTraceAndIsNoError(t *testing.T) {
	tel := &Pipeline{steps: &pipe[broker.Step]{}}
	interrupted := &attempt{t: tel, settled: host.Settled{Consequence: model.Released}}
	interrupted.result.Settlement.JobCancelled = true
	rejected := &attempt{t: tel, settled: host.Settled{Consequence: model.Released, Err: broker.ErrJobCancelled}}
	for _, at := range []*attempt{interrupted, rejected} {
		if s := at.step(); !at.kept() || at.final() || s.Outcome != "cancelled" || s.Reason+s.Text != "" {
			t.Errorf("kept %v, an error %v, step %+v", at.kept(), at.final(), s)
		}
	}
}
