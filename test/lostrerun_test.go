package test

import (
	"testing"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func TestARerunFromAStepGoesOnAfterRedisLosesItsStart(t *testing.T) {
	tier.Slow(t)
	x := newLossy(t, "jobs: {}", func(s *parley.Server) {
		s.Handle("in", parley.Workflow(func(w *flow.Workflow, input string) (string, error) {
			_, _ = logStep(w, "reserve"), logStep(w, "charge")
			_, _ = flow.Signal[any](w, "packed", flow.Forever)
			return input, logStep(w, "ship")
		}), parley.Database("shop"))
	})
	ctx, b := t.Context(), inclient.Store(&x)
	await := func(uid string, status broker.JobStatus) (job broker.Job) {
		t.Helper()
		redistest.Eventually(t, "the job to be "+string(status), func() bool {
			job, _ = b.Job(ctx, "in", "j", uid) // Redis may be restarting
			return job.Status == status || job.Status.Done()
		})
		if job.Status != status {
			t.Fatalf("the job is %s: %s", job.Status, job.Reason)
		}
		return job
	}
	finish := func(uid string) broker.Job {
		t.Helper()
		await(uid, broker.JobWaiting)
		must(b.SignalJob(ctx, "in", "j", "", broker.JobSignal{Name: "packed", Body: []byte("{}")}))
		return await(uid, broker.JobCompleted)
	}
	must(b.Send(ctx, "in", broker.Outgoing{MessageID: "j", Body: []byte(`"order"`), Priority: 7}))
	first := finish("")

	written := x.redis.Written(t)
	ref, how := api.JobRef{Queue: "in", ID: "j", UID: first.UID}, api.RerunOptions{From: "charge", Key: "once"}
	rerun := must(x.RerunJob(ctx, ref, how))
	await(rerun.UID, broker.JobWaiting)
	x.redis.Lose(t, written)

	job := finish(rerun.UID)
	if string(job.Result) != `"order"` || job.RerunOf != first.UID || job.RerunFrom != "charge" || job.Priority != 7 {
		t.Errorf("the restored job is %+v", job)
	}
	if again, err := x.RerunJob(ctx, ref, how); err != nil || again.UID != job.UID {
		t.Errorf("the repeated request gave the job %q, %v; want %q", again.UID, err, job.UID)
	}
	x.awaitRows("charge charge reserve ship ship")
	if report := must(b.Audit(ctx)); len(report.Differences) > 0 {
		t.Errorf("audit: %+v", report.Differences)
	}
}
