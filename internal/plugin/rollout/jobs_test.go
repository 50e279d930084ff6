package rollout

import (
	"math/rand/v2"
	"testing"

	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/internal/workflow"
)

// simulate runs 2,000 workflows, 50 at a time, with retries and waits, and returns the verdicts that the trial has had.
func simulate(seed uint64, share float64, failureRate map[string]float64) map[Verdict]bool {
	type job struct {
		digest   string
		standing workflow.Standing
	}
	random, c := rand.New(rand.NewPCG(seed, 3)), NewCanary(&fake{digest: "old"}, &fake{digest: "new"}, share)
	verdicts := map[Verdict]bool{}
	var running [50]job
	for started := int64(0); started < 2000 && !verdicts[Abort]; {
		j := &running[random.IntN(len(running))]
		if j.digest == "" {
			if j.digest = "old"; c.share.holdsPlain(started) {
				j.digest = "new"
			}
			started++
		}
		next := []workflow.Standing{workflow.Undecided, workflow.Retrying, workflow.Waiting, workflow.Succeeded}[random.IntN(4)]
		hasEnded := next == workflow.Succeeded
		if hasEnded && random.Float64() < failureRate[j.digest] {
			next = workflow.Failed
		}
		c.JobTrial().Move(j.digest, j.standing, next)
		if j.standing = next; hasEnded {
			*j = job{}
		}
		counts := c.Trial()
		verdicts[Judge(&counts, 100)] = true
	}
	return verdicts
}

func TestAHealthyCanaryOfWorkflowsIsKeptAndABadOneAborted(t *testing.T) {
	tier.Slow(t)
	const seeds = 100
	for _, share := range []float64{0.1, 0.5} {
		for _, rate := range []float64{0, 0.1} {
			promoted := 0
			for seed := range uint64(seeds) {
				healthy := simulate(seed, share, map[string]float64{"old": rate, "new": rate})
				if healthy[Abort] {
					t.Errorf("share %v, failure rate %v, seed %d: a healthy canary is aborted", share, rate, seed)
				}
				if healthy[Promote] {
					promoted++
				}
				if bad := simulate(seed, share, map[string]float64{"old": rate, "new": 0.5}); !bad[Abort] || bad[Promote] {
					t.Errorf("share %v, failure rate %v, seed %d: a bad canary has the verdicts %v", share, rate, seed, bad)
				}
			}
			if t.Logf("share %v, failure rate %v: %d of %d are promoted", share, rate, promoted, seeds); promoted < seeds*85/100 {
				t.Error("that is too few")
			}
		}
	}
}

func TestVerdicts(t *testing.T) {
	failed := func(failed, units int64) model.Tally { return model.Tally{Units: units, Failed: failed} }
	for want, counts := range map[Verdict]model.Trial{
		Abort:       {Canary: failed(22, 22), Current: failed(0, 22)},
		Reject:      {Canary: failed(5, 5)},
		Failing:     {Canary: failed(20, 140), Current: failed(14, 140)},
		TooFew:      {Canary: failed(0, 99)},
		Provisional: {Canary: failed(0, 100), Waiting: 1},
		Promote:     {Canary: failed(0, 101), Waiting: 1},
	} {
		if got := Judge(&counts, 100); got != want {
			t.Errorf("%+v has the verdict %v, want %v", counts, got, want)
		}
	}
}
