package broker

import "slices"

// systemReasons are all reasons that the system gives.
var systemReasons = []string{
	ReasonHandlerError, ReasonTrap, ReasonStackOverflow, ReasonDeadlineExceeded, ReasonFuelExhausted, ReasonMemoryLimit, ReasonOutputLimit,
	ReasonEffectLimit, ReasonHostCallLimit, ReasonCapabilityDenied, ReasonHostCrash, ReasonLeaseLost, ReasonMaxDeliveryCount, ReasonTTLExpired,
	ReasonMalformedEnvelope, ReasonEffectsRefused, ReasonForwardNotFound, ReasonForwardDisabled, ReasonForwardQuota, ReasonHops, ReasonEdited,
	ReasonBeingEdited, ReasonNoSession, ReasonNoSubscription, ReasonRemoteUnavailable, ReasonNoConversation, ReasonCorruptBody,
	ReasonJobNotFound, ReasonJobEnded, ReasonWorkflowFailed, ReasonFatalError, ReasonJournalMismatch, ReasonJournalLimit, ReasonOutsideStep,
	ReasonReceiptLost, ReasonInvalidWorkflow, ReasonInvalidResult,
}

// SystemReason reports whether the system itself gives that reason to failed attempts or dead letters. All others are invented by handlers
// and receivers, as many as they like.
func SystemReason(reason string) bool { return slices.Contains(systemReasons, reason) }
