package rollout

import (
	"context"
	"math/rand/v2"
	"testing"

	"parley/broker"
	"parley/host"
)

// retrier retries that share of its messages.
type retrier struct {
	host.Runner
	digest string
	share  float64
}

func (r retrier) Digest() string { return r.digest }
func (r retrier) Run(_ context.Context, inv *host.Invocation) host.Result {
	s := broker.Settlement{Unit: inv.Unit, Verdict: broker.VerdictCommit}
	for i, m := range inv.Unit.Messages {
		if rand.New(rand.NewPCG(uint64(m.SequenceNumber), 1)).Float64() < r.share {
			s.Effects = append(s.Effects, broker.Effect{Kind: broker.EffectRetry, Index: i})
		}
	}
	return host.Result{Settlement: s}
}

// 1 % of the rows are bad. A canary that fails every row must be aborted, and one that equals the current version promoted.
func TestACanaryOfBatchesIsJudgedByItsShareOfFailedMessages(t *testing.T) {
	for _, top := range []int{1, 1000} {
		for _, share := range []float64{0.01, 1} {
			c := NewCanary(retrier{digest: "old", share: 0.01}, retrier{digest: "new", share: share}, 0.5)
			for n := range 2000 {
				u := &broker.Unit{Messages: make([]broker.Message, top)}
				for i := range top {
					u.Messages[i].SequenceNumber = int64(n*top + i + 1)
				}
				inv := &host.Invocation{Queue: "in", Attempt: 1, Unit: u}
				inv.Digest = c.Version(inv)
				c.Run(t.Context(), inv)
			}
			counts := c.Trial()
			got := Judge(&counts, 100)
			if want := map[float64]Verdict{0.01: Promote, 1: Abort}[share]; got != want {
				t.Errorf("top %d, failing %v: verdict %d of %+v, want %d", top, share, got, counts, want)
			}
		}
	}
}
