package broker

import "slices"

// systemReasons are all reasons that the system gives.
var systemReasons = []string{
	ReasonHandlerError, ReasonTrap, ReasonStackOverflow, ReasonDeadlineExceeded, ReasonFuelExhausted, ReasonMemoryLimit, ReasonOutputLimit,
	ReasonEffectLimit, ReasonHostCallLimit, ReasonCapabilityDenied, ReasonHostCrash, ReasonLeaseLost, ReasonMaxDeliveryCount, ReasonTTLExpired,
	ReasonMalformedEnvelope, ReasonEffectsRefused, ReasonForwardNotFound, ReasonForwardDisabled, ReasonForwardQuota, ReasonHops, ReasonEdited,
	ReasonBeingEdited, ReasonNoSession, ReasonNoSubscription, ReasonRemoteUnavailable, ReasonNoConversation, ReasonCorruptBody,
	ReasonJobNotFound, ReasonJobEnded, ReasonWorkflowFailed, ReasonFatalError, ReasonJournalMismatch, ReasonJournalLimit, ReasonOutsideStep,
	ReasonReceiptLost, ReasonInvalidWorkflow, ReasonInvalidResult, ReasonRetried, ReasonUnreadMessages, ReasonJobBeingCancelled,
}

// SystemReason reports whether reason is a built-in reason for failed attempts or dead letters. Any other comes from a handler or
// receiver, so their number is unbounded.
func SystemReason(reason string) bool { return slices.Contains(systemReasons, reason) }
