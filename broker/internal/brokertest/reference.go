package brokertest

import "time"

// This file states in Go the rules that only the scripts apply, for tests that compare the two.

// AfterFailure is what a failed delivery attempt leads to for one message.
type AfterFailure string

// The outcomes of a failed attempt, in order of precedence.
const (
	FailureExpires AfterFailure = "expire" // its time to live is over: dead-lettered or dropped, as the queue says (TL-5)
	FailureBuries  AfterFailure = "bury"   // the delivery limit is reached: MaxDeliveryCountExceeded (DC-4)
	FailureTrips   AfterFailure = "trip"   // the rollback limit is reached: the queue turns OFF (PM-2)
	FailureRetries AfterFailure = "again"  // it waits for its next attempt
)

// DecideFailure decides what happens to a message after a failed attempt. deliveries and rollbacks include this failure. A
// maxDelivery or rollbackLimit of 0 means no limit. Expiry comes first; if both limits are reached, dead-lettering wins, since
// it frees the queue. If the unit had several messages, no limit applies, because the culprit is unknown; each is delivered
// alone next time. The script library states the same rule; a test compares the two.
func DecideFailure(deliveries, rollbacks int, expired, several bool, maxDelivery, rollbackLimit int) AfterFailure {
	switch {
	case expired:
		return FailureExpires
	case several:
		return FailureRetries
	case maxDelivery > 0 && deliveries >= maxDelivery:
		return FailureBuries
	case rollbackLimit > 0 && rollbacks >= rollbackLimit:
		return FailureTrips
	}
	return FailureRetries
}

// TransmitBackoff is the pause before the next try after n refusals in a row: 4, 8, 16, 32, then 64 s (TX-2).
func TransmitBackoff(refusals int) time.Duration {
	if refusals > 4 {
		return 64 * time.Second
	}
	return 4 * time.Second << max(0, refusals-1)
}
