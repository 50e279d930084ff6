package rollout

import (
	"fmt"
	"math"
	"time"

	"parley/internal/model"
)

// A canary is aborted when all of these conditions hold.
const (
	MinUnits  = 20   // it handled at least this many messages
	MinFailed = 5    // at least this many of them failed
	Margin    = 0.02 // its failure rate exceeds the current version's by more than this
	surprise  = 14   // the difference has a probability under one in a million (e^−14) of being chance
)

// ProvisionalWatch is how long a pipeline watches a Provisional verdict, for the workflows whose signal comes soon, and that then fail.
const ProvisionalWatch = time.Minute

// doubt takes the place of surprise for a single decision: about one in a thousand.
const doubt = 5

// Verdict is what the counts of a trial say about its canary.
type Verdict int

// The verdicts, from the worst.
const (
	Abort       Verdict = iota // it fails more than the current version, or answers less, beyond chance
	Reject                     // it very likely does, so not even an operator promotes it
	Failing                    // it fails more, perhaps by chance
	TooFew                     // it lacks successes
	Provisional                // it has enough only with its waiting workflows and recent replies, which may still fail
	Promote
)

// Judge is the rule for both the promotion and the abort of a canary. successes is how many a promotion needs. It may be called repeatedly: the
// threshold of Abort allows for multiple testing. The caller clears counts.StoppedService once that service is repaired.
func Judge(counts *model.Trial, successes int64) Verdict {
	canary, current := counts.Canary, counts.Current
	baseline, minUnits := current, MinUnits*failureSize(canary.Plus(current))
	if current.Units < minUnits { // a failure among a handful excuses nothing
		baseline = model.Tally{Units: minUnits}
	}
	switch succeeded := canary.Succeeded(); {
	case canary.Units >= minUnits && failsMore(canary, current, surprise), failsMore(counts.CanaryRequests, counts.CurrentRequests, surprise):
		return Abort
	case failsMore(canary, baseline, doubt), Objection(counts) != "":
		return Reject
	case canary.FailureShare() > baseline.FailureShare()+Margin, certainShare(canary) > certainShare(baseline)+Margin:
		return Failing
	case succeeded < successes:
		return TooFew
	case succeeded-counts.Waiting < successes:
		return Provisional
	}
	return Promote
}

// Objection says what speaks against a canary besides its failures, or is "".
func Objection(counts *model.Trial) string {
	switch canary, current := counts.CanaryRequests, counts.CurrentRequests; {
	case failsMore(canary, current, doubt):
		return fmt.Sprintf("it left %d of %d requests unanswered, versus %d of %d on the stable version (their callers wait until parley dialog end --error tells them; for a workflow, end its own side)",
			canary.Failed, canary.Units, current.Failed, current.Units)
	case counts.StoppedService != "": // one request cannot show whether it or the service is broken
		return fmt.Sprintf("a request that it sent has turned the queue of service %s OFF, so it gets no new work until that queue is enabled", counts.StoppedService)
	}
	return ""
}

// Worse reports whether the verdict of Judge is Abort.
func Worse(canary, current model.Tally) bool {
	return Judge(&model.Trial{Canary: canary, Current: current}, 0) == Abort
}

// failsMore reports whether the canary is beyond the margin, with a log-likelihood ratio above threshold.
func failsMore(canary, current model.Tally, threshold float64) bool {
	size := failureSize(canary.Plus(current))
	if canary.Failed < MinFailed*size || canary.FailureShare() <= current.FailureShare()+Margin {
		return false
	}
	return likelihood(canary)+likelihood(current)-likelihood(canary.Plus(current)) > threshold*float64(size)
}

// certainShare counts one failure for a unit that failed as a whole. Otherwise a current version that fails each batch for one bad row would excuse any canary.
func certainShare(t model.Tally) float64 {
	return model.Tally{Units: t.Units, Failed: t.Failed - t.FailedAlong}.FailureShare()
}

// failureSize is how many messages fail together, on average over the failed ones. Evidence is divided by it (the design effect of a
// cluster sample), or else one bad row that traps a batch of 1,000 would abort a healthy canary.
func failureSize(t model.Tally) int64 {
	return 1 + int64(math.Ceil(float64(t.FailedPairs)/float64(max(t.Failed, 1))))
}

// likelihood returns the log-likelihood of the counts at their own observed failure rate.
func likelihood(t model.Tally) float64 {
	return logOf(t.Failed, t.Units) + logOf(t.Units-t.Failed, t.Units)
}

// logOf returns n·ln(n/all), or 0 if n is 0.
func logOf(n, all int64) float64 {
	if n == 0 {
		return 0
	}
	return float64(n) * math.Log(float64(n)/float64(all))
}
