package rollout

import (
	"math"

	"parley/broker"
)

// A canary is aborted when all of these conditions hold.
const (
	MinUnits  = 20   // it handled at least this many units
	MinFailed = 5    // at least this many of them failed
	Margin    = 0.02 // its failure rate exceeds the current version's by more than this
	surprise  = 14   // the difference has a probability under one in a million (e^−14) of being chance
)

// Worse reports whether a canary fails so much more than the current version that it should be aborted. It may be called repeatedly: its threshold
// allows for multiple testing.
func Worse(canary, current broker.Tally) bool {
	if canary.Units < MinUnits || canary.Failed < MinFailed || canary.FailureShare() <= current.FailureShare()+Margin {
		return false
	}
	return likelihood(canary)+likelihood(current)-likelihood(canary.Plus(current)) > surprise
}

// likelihood returns the log-likelihood of the counts at their own observed failure rate.
func likelihood(t broker.Tally) float64 {
	return logOf(t.Failed, t.Units) + logOf(t.Units-t.Failed, t.Units)
}

// logOf returns n·ln(n/all), or 0 if n is 0.
func logOf(n, all int64) float64 {
	if n == 0 {
		return 0
	}
	return float64(n) * math.Log(float64(n)/float64(all))
}
