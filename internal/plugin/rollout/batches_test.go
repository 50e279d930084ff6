package rollout

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// retrier retries that share of its messages.
type retrier struct {
	host.Runner
	digest string
	share  float64
}

func (r retrier) Digest() string { return r.digest }
func (r retrier) Run(_ context.Context, inv *host.Invocation) host.Result {
	s := model.Settlement{Unit: inv.Unit, Verdict: model.VerdictCommit}
	for i, m := range inv.Unit.Messages {
		if rand.New(rand.NewPCG(uint64(m.SequenceNumber), 1)).Float64() < r.share {
			s.Effects = append(s.Effects, model.Effect{Kind: model.EffectRetry, Index: i})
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
				u := &model.Unit{Messages: make([]broker.Message, top)}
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

// rows handles each message by its sequence number. A row that panics fails the whole unit.
func rows(digest string, isDead, panics func(number int64) bool) *fake {
	return &fake{digest: digest, handle: func(inv *host.Invocation) (s model.Settlement) {
		for i, m := range inv.Unit.Messages {
			if panics(m.SequenceNumber) {
				return model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonTrap}
			} else if isDead(m.SequenceNumber) {
				s.Effects = append(s.Effects, model.Effect{Kind: model.EffectDeadLetter, Index: i, Reason: "Bad", Text: "no such part"})
			} else {
				s.Effects = append(s.Effects, model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{MessageID: fmt.Sprint(m.SequenceNumber)}})
			}
		}
		return s
	}}
}

func noRow(int64) bool { return false }

func everyNth(n int64) func(int64) bool { return func(number int64) bool { return number%n == 0 } }

// nthUnit has the sequence numbers from n*size+1 on.
func nthUnit(n, size int, inSessions bool) *host.Invocation {
	u := &model.Unit{Messages: make([]broker.Message, size)}
	for i := range size {
		u.Messages[i].SequenceNumber = int64(n*size + i + 1)
	}
	if inSessions {
		u.Group = fmt.Sprint("s:", n)
	}
	return &host.Invocation{Queue: "in", Attempt: 1, Unit: u, Now: time.Now}
}

func runUnits(t *testing.T, c *Canary, units, size int, inSessions bool) model.Trial {
	for n := range units {
		inv := nthUnit(n, size, inSessions)
		inv.Digest = c.Version(inv)
		c.Run(t.Context(), inv)
	}
	return c.Trial()
}

func TestACanaryThatSparesOnlyTheFirstMessageOfEachUnitIsAborted(t *testing.T) {
	for _, inSessions := range []bool{false, true} {
		c := NewCanary(rows("old", noRow, noRow), rows("new", func(n int64) bool { return n%5 != 1 }, noRow), 0.5)
		counts := runUnits(t, c, 400, 5, inSessions)
		if got := Judge(&counts, 20); got != Abort || 5*counts.Canary.Failed != 4*counts.Canary.Units || counts.Canary.Units+counts.Current.Units != 2000 {
			t.Errorf("in sessions %v: verdict %d of %+v", inSessions, got, counts)
		}
	}
}

func TestOneBadRowDoesNotCostACanaryItsBatch(t *testing.T) {
	onlyCalls := &fake{digest: "new", handle: func(*host.Invocation) model.Settlement {
		return model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Index: 99, Reason: "Bad", Text: "no such part"}}}
	}}
	c := NewCanary(rows("old", noRow, noRow), onlyCalls, 1)
	inv := nthUnit(0, 100, false)
	inv.Digest = c.Version(inv)
	s := c.Run(t.Context(), inv).Settlement
	if s.Verdict != model.VerdictCommit || !s.Trial || len(s.Effects) != 1 {
		t.Fatalf("got the verdict %d with %d effects", s.Verdict, len(s.Effects))
	}
	if e := s.Effects[0]; e.Kind != model.EffectRetry || e.Index != 99 || e.After != 0 || !strings.HasPrefix(e.Text, "Bad: no such part; a canary makes no dead letters") {
		t.Errorf("the bad row got %+v", e)
	}
	if counts := c.Trial().Canary; counts.Units != 100 || counts.Failed != 1 {
		t.Errorf("the canary has %+v", counts)
	}
}

// The stable version would repeat what was sent for the dead letter.
func TestACanaryCommitsNoSendsBesideADeadLetter(t *testing.T) {
	c := NewCanary(rows("old", noRow, noRow), rows("new", everyNth(100), noRow), 1)
	inv := nthUnit(0, 100, false)
	inv.Digest = c.Version(inv)
	s := c.Run(t.Context(), inv).Settlement
	if counts := c.Trial().Canary; s.Verdict != model.VerdictRollback || !s.Trial || counts != (model.Tally{Units: 100, Failed: 1, Discarded: 99}) {
		t.Errorf("got the verdict %d, and the counts %+v", s.Verdict, counts)
	}
}

func TestAStableVersionThatFailsWholeBatchesExcusesNoWorseCanary(t *testing.T) {
	for share, want := range map[float64]Verdict{0.01: Promote, 0.5: Failing} {
		c := NewCanary(rows("old", noRow, everyNth(100)), retrier{digest: "new", share: share}, 0.1)
		if counts := runUnits(t, c, 300, 100, false); Judge(&counts, 100) != want {
			t.Errorf("failing %v: verdict %d of %+v, want %d", share, Judge(&counts, 100), counts, want)
		}
	}
}

func TestEachDeadLetterOfABatchIsEvidence(t *testing.T) {
	c := NewCanary(rows("old", noRow, noRow), rows("new", everyNth(1), noRow), 0.5)
	if counts := runUnits(t, c, 10, 100, false); Judge(&counts, 100) != Abort {
		t.Errorf("verdict %d of %+v", Judge(&counts, 100), counts)
	}
}

func TestDifferingEffectsAreCountedBesideOmittedOnes(t *testing.T) {
	sends := func(bodies string) (effects []model.Effect) {
		for _, body := range bodies {
			effects = append(effects, model.Effect{Kind: model.EffectSendTo, Message: broker.Outgoing{Body: []byte{byte(body)}}})
		}
		return effects
	}
	for other, want := range map[string]int{"abcde": 0, "bd": 3, "ABDE": 5, "aXde": 2, "": 5, "abXcde": 1} {
		if got := differingEffects(sends("abcde"), sends(other)); got != want {
			t.Errorf("against %q: got %d, want %d", other, got, want)
		}
	}
}

// A session cannot retry one message, so the canary commits none of these units.
func TestACanaryWhoseEveryUnitWasRolledBackHasNotPassed(t *testing.T) {
	c := NewCanary(rows("old", everyNth(100), noRow), rows("new", everyNth(100), noRow), 0.5)
	if counts := runUnits(t, c, 200, 100, true); Judge(&counts, 100) != TooFew {
		t.Errorf("verdict %d of %+v", Judge(&counts, 100), counts)
	}
}

func TestARowThatFailsItsWholeBatchIsOnePieceOfEvidence(t *testing.T) {
	for seed := range uint64(30) {
		isBad := func(n int64) bool { return rand.New(rand.NewPCG(uint64(n), seed)).IntN(500) == 0 }
		c := NewCanary(rows("old", noRow, isBad), rows("new", noRow, isBad), 0.5)
		if counts := runUnits(t, c, 100, 100, false); c.stopped.Load() || Judge(&counts, 100) <= Reject {
			t.Fatalf("seed %d: a canary that equals the stable version was rejected at %+v", seed, counts)
		}
	}
	c := NewCanary(rows("old", noRow, noRow), rows("new", noRow, everyNth(300)), 0.5)
	if counts := runUnits(t, c, 400, 100, false); Judge(&counts, 100) != Abort {
		t.Errorf("a canary that fails a third of its batches was kept at %+v", counts)
	}
}

func TestAShadowCountsTheMessagesThatDiffer(t *testing.T) {
	for name, c := range map[string]struct {
		shadow             *fake
		different, example int64
	}{
		"the same":         {rows("new", noRow, noRow), 0, 0},
		"two dead letters": {rows("new", everyNth(40), noRow), 2, 40},
		"a trap":           {rows("new", noRow, everyNth(40)), 100, 1},
	} {
		s := NewShadow(rows("old", noRow, noRow), c.shadow)
		for range waitingRehearsals + 1 {
			s.Run(t.Context(), nthUnit(0, 100, false))
		}
		r := <-s.waiting
		s.compare(r, new(c.shadow.Run(t.Context(), r.again())))
		counts := s.Take()
		if counts.Compared != 100 || counts.LeftOut != 100 || counts.Different != c.different {
			t.Errorf("%s: got %+v", name, counts)
		}
		for field, d := range counts.Differences {
			if d.SequenceNumber != c.example {
				t.Errorf("%s: the example of %s is message %d", name, field, d.SequenceNumber)
			}
		}
	}
}
