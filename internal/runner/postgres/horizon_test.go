package postgres

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// passHorizon sweeps until all receipts are deleted.
func (r *rig) passHorizon() {
	r.db.opt.Horizon = 50 * time.Millisecond
	redistest.Eventually(r, "the receipts to go", func() bool {
		return r.sweep() == 0 && r.sql("SELECT count(*) FROM parley.pending") == "0"
	})
	r.db.opt.Horizon = DefaultHorizon
}

func (r *rig) wantReceiptLost(id string) {
	r.Helper()
	r.receive(1).claim().wantSkipped(model.VerdictDeadLetter).settle()
	if job := r.wantJob(id, "", "failed"); job.Reason != model.ReasonReceiptLost {
		r.Errorf("job %s has the reason %q", id, job.Reason)
	}
}

func TestAJobWhoseEffectsAreLostDoesNotComplete(t *testing.T) {
	tier.Slow(t)
	for name, commit := range map[string]func(*rig) *delivery{
		"a plain job":              (*rig).runJob,
		"a queue's first workflow": func(r *rig) *delivery { return r.step("one", "") },
	} {
		for _, when := range []string{"before the sweep", "after the sweep"} {
			t.Run(name+" "+when, func(t *testing.T) {
				r := newJobRig(t, "")
				r.start("a", "one")
				written := r.redis.Written(t)
				commit(r).settle()
				r.passHorizon()
				if r.loseWrites(written); when == "after the sweep" {
					r.report()
				}
				r.wantReceiptLost("a")

				r.sql("DELETE FROM parley.witnesses") // as on a later day
				must(r.b.RetryJob(t.Context(), "work", "a", ""))
				r.wantReceiptLost("a")

				must(r.b.CancelJob(t.Context(), "work", "a", ""))
				r.wantReceiptLost("a")
				r.wantNoMessage()
				r.wantLogged("one")
			})
		}
	}
}

// actAsOlderRelease writes what the migration leaves in a queue that 0.4 or 0.5 has just used with a database.
func (r *rig) actAsOlderRelease() { r.noteOlderRelease(time.Now().Add(time.Second).UnixMilli()) }

func (r *rig) noteOlderRelease(until int64) {
	r.check(r.redis.Client(r).HSet(r.Context(), "{shop/work}:meta", "inbox", until).Err())
}

// A sweep of 0.4 stores a job's result, and leaves the job to its next delivery.
func TestAJobThatAnOlderReleaseHasSweptCompletes(t *testing.T) {
	tier.Slow(t)
	for name, result := range map[string]string{"with a result": "one", "without a result": ""} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			number, _, _ := strings.Cut(r.start("a", result).UID, "-")
			r.runJob().die()
			r.sql("DELETE FROM parley.pending")
			redistest.SetJobFields(t, r.redis.Client(t), "{shop/work}:job:"+number, "result", result)
			if result == "" {
				r.actAsOlderRelease()
			}
			r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
			r.wantJob("a", "", strings.TrimSpace("completed "+result))
		})
	}
}

// Hosts of 0.4 store no receipt for a job without effects.
func TestAJobWithoutAReceiptCompletesIfRedisLostNothing(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.start("witness", "one")
	r.runJob().settle()
	r.passHorizon()
	r.start("a", "")
	r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictCommit}).die()
	r.sql("DELETE FROM parley.pending")
	r.actAsOlderRelease()
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.wantJob("a", "", "completed")
}

func TestErrorsDuringARecoveryNameIt(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	written := r.redis.Written(t)
	r.start("a", "one")
	r.runJob().settle()
	r.loseWrites(written)
	_, err := r.b.Job(t.Context(), "work", "a", "")
	if !errors.Is(err, broker.ErrUnknownJob) || !strings.Contains(err.Error(), "failover") {
		t.Errorf("a job that the sweep will restore: %v", err)
	}
	restarted := must(Open(r.b, r.db.opt))
	defer restarted.Close()
	err = restarted.requireOwner(t.Context())
	if err == nil || strings.Contains(err.Error(), "another Redis") || !strings.Contains(err.Error(), "restarted") {
		t.Errorf("a host that restarted with its Redis: %v", err)
	}
}
