package workflow

import (
	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// failureClass is how an attempt at a step has failed.
type failureClass uint8

const (
	ordinaryError failureClass = iota
	fatalError                 // the step has asked for no retry
	invalidResult              // its result cannot be stored, so a retry would repeat its calls in vain
	missingGrant               // the configuration is at fault, and the step's own work has not failed
)

// failedAttempt is all that decides what a step's failure leads to. Postponed attempts are no failures.
type failedAttempt struct {
	step   *journal.Entry
	class  failureClass
	count  int  // of the step's failures, with this one
	isLost bool // the step has lost a race, so nothing awaits it
	// queueLimit is the queue's max_delivery_count, or 0 if the broker counts the attempts and applies it.
	queueLimit int
}

// consequence is what a failure leads to. The step is retried unless it throws or parks the job.
type consequence struct {
	throws      bool   // the function gets the error, and may catch it
	parkReason  string // of the job's dead letter
	hasOwnLimit bool   // the queue's limits do not apply to this failure
}

// consequence applies to plugins, native handlers and workers alike.
func (a failedAttempt) consequence() consequence {
	ownLimit := a.step.AttemptLimit()
	if ownLimit == 0 && a.isLost { // a step that nothing awaits must not park the job
		ownLimit = broker.DefaultMaxDelivery
	}
	switch {
	case a.class == fatalError && a.step.Kind == journal.KindUndo: // no function is left to catch it
		return consequence{parkReason: model.ReasonFatalError}
	case a.class == fatalError:
		return consequence{throws: true, hasOwnLimit: true}
	case a.class == missingGrant && ownLimit > 0 && !a.isLost: // a throw would undo good work, which a grant and a retry can finish
		return consequence{parkReason: model.ReasonCapabilityDenied}
	case ownLimit > 0:
		return consequence{throws: a.class == invalidResult || a.count >= ownLimit, hasOwnLimit: true}
	case a.class == invalidResult:
		return consequence{parkReason: model.ReasonInvalidResult}
	case a.queueLimit > 0 && a.count >= a.queueLimit:
		return consequence{parkReason: model.ReasonMaxDeliveryCount}
	}
	return consequence{}
}
