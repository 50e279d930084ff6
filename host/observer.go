package host

import (
	"time"

	"parley/internal/model"
)

// Observer sees every attempt of a host. Its methods are called on the paths of delivery, from many goroutines at once:
// they never block and never fail. Package tracing implements it.
type Observer interface {
	// Attempt is called when an attempt starts, on the goroutine that runs it. It returns nil to leave the attempt
	// unobserved.
	Attempt(a *Attempt) AttemptSpan
	// Died is called by the reaper for an attempt lost in a host crash (G9).
	Died(d *model.DeadAttempt)
	// LeaseLost is called when a reader loses its lease, with the number of attempts lost.
	LeaseLost(queue, reader string, units int)
}

// Failures is notified of attempts that did not commit and that no Observer saw. Its methods never block and never fail.
type Failures interface {
	// Failed is called with an attempt's outcome. The arguments are valid only during the call.
	Failed(a *Attempt, s *model.Settlement, settled Settled)
	// Died is the same as Observer.Died.
	Died(d *model.DeadAttempt)
}

// recoveries is a Failures that also wants the commit of a message that has had an earlier attempt.
type recoveries interface {
	// Recovered is like Failures.Failed.
	Recovered(a *Attempt, s *model.Settlement, settled Settled)
}

// IsRetry reports whether a message of u has had an earlier attempt: it has failed, was postponed or resubmitted, or is uncertain.
func IsRetry(u *model.Unit) bool {
	for i := range u.Messages {
		if m := &u.Messages[i]; m.DeliveryCount > 0 || m.Resubmitted != 0 || model.Postponements(m) > 0 {
			return true
		}
	}
	return u.IsUncertain
}

// Attempt describes a delivery attempt at its start. It is valid during the call of Observer.Attempt only; Unit is
// valid until the attempt is settled.
type Attempt struct {
	Queue  string
	Plugin string // the plugin's name
	Digest string // the module's digest
	Reader string
	Number int // 1 for the first delivery
	Unit   *model.Unit
	Start  time.Time
	Load   *Load  // of the plugin on this host; may be nil
	Trial  string // "canary" or "stable" for a first attempt while the plugin has a canary, and else "". A retry would count against the stable version
}

// AttemptSpan traces one attempt. Its calls are sequential: Traceparent any number of times, Ran once, then Settled once. It must not be used after
// that.
type AttemptSpan interface {
	// Traceparent is the attempt's W3C context, for a guest that asks, and for log lines.
	Traceparent() string
	// Ran is called when the handler has ended. It may add trace context to the messages staged in res.
	Ran(res *Result)
	// Settled is called last, with the result of the settlement.
	Settled(s Settled)
}

// Settled is how an attempt ended for the broker.
type Settled struct {
	Consequence model.Consequence
	Err         error     // why a commit was rejected or lost
	Start, End  time.Time // of the call that settled it; zero when no call did

	// Stalled says that the attempt is Lost because this host stalled until its lease expired. Some host reports it as Died too.
	Stalled bool
	// WasLast is as in model.SettleResult.
	WasLast bool
	// Retried is as in model.SettleResult.
	Retried model.Consequence
}
