package model

import (
	"strconv"
	"time"

	"parley/broker"
)

// System properties of a message that was postponed. A resubmit removes them.
const (
	PropertyPostponements  = "parley.postponements"        // number of postponements
	PropertyPostponedSince = "parley.postponed_since"      // when it first happened, in Unix milliseconds
	PropertyUnanswered     = "parley.postponed_unanswered" // postponements after a call without a response, if Settlement.MaxUnanswered was set
)

// PropertyRedisFull marks the delivery of a job that must not begin a workflow, because Redis is full. As the Reason of a VerdictRelease, it makes
// the job wait for about the Pause.
const PropertyRedisFull = "parley.redis_full"

// DefaultMaxPostponement is how long a message may be postponed, from the first time on.
const DefaultMaxPostponement = 24 * time.Hour

// The backoff between postponed attempts.
const (
	firstPostponement   = time.Second
	longestPostponement = 5 * time.Minute
	postponementJitter  = 0.25
)

// Postponements returns how many attempts at m were postponed.
func Postponements(m *broker.Message) int {
	text, postponed := m.Properties[PropertyPostponements]
	if !postponed {
		return 0
	}
	n, _ := strconv.Atoi(text)
	return n
}

// PostponePause returns how long the unit of a VerdictPostpone waits: Pause if that is positive, else 1 s doubling to 5 min, less a jitter of up
// to a quarter chosen by random (0 to 1). The queue's retry setting does not apply, because that of a service queue is no pause at all.
func (s *Settlement) PostponePause(random float64) time.Duration {
	if s.Pause > 0 {
		return max(s.Pause, time.Millisecond)
	}
	earlier := 0
	for i := range s.Unit.Messages {
		earlier = max(earlier, Postponements(&s.Unit.Messages[i]))
	}
	return RetryPause(earlier+1, broker.Retry{Initial: firstPostponement, Max: longestPostponement, Multiplier: 2, Jitter: postponementJitter}, random)
}
