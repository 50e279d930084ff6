package guest

import (
	"errors"
	"slices"

	"parley/broker"
	"parley/sdk/abi"
)

// errnos maps broker errors to the codes that a guest gets. Any other error is abi.ErrRefused.
var errnos = []struct {
	no   abi.Errno
	errs []error
}{
	{abi.ErrUnknownConversation, []error{broker.ErrUnknownConversation, broker.ErrForeignConversation, broker.ErrHandleMissing}},
	{abi.ErrConversationState, []error{broker.ErrConversationEnded, broker.ErrConversationState, broker.ErrTimerState, broker.ErrMoveState}},
	{abi.ErrUnknownQueue, []error{broker.ErrUnknownEntity}},
	{abi.ErrUnknownService, []error{broker.ErrUnknownService}},
	{abi.ErrUnknownContract, []error{broker.ErrUnknownContract}},
	{abi.ErrType, []error{broker.ErrTypeNotInContract, broker.ErrTargetOnly, broker.ErrInitiatorOnly}},
	{abi.ErrTooLarge, []error{
		broker.ErrMessageSize, broker.ErrPropertySize, broker.ErrHeaderSize, broker.ErrPropertyCount, broker.ErrTraceContextSize,
		broker.ErrJobDataSize,
	}},
	{abi.ErrNoJob, []error{broker.ErrNotJobQueue}},
	{abi.ErrNoState, []error{broker.ErrNoState}},
	{abi.ErrNotAvailable, []error{broker.ErrNotAvailable}},
	{abi.ErrInvalid, []error{
		broker.ErrInvalid, broker.ErrName, broker.ErrReservedProperty, broker.ErrPropertyValue, broker.ErrLifetime, broker.ErrTimerValue,
		broker.ErrTimerBeyondLifetime, broker.ErrErrorCode, broker.ErrErrorText, broker.ErrErrorTextLong, broker.ErrDeadLetterSend,
		broker.ErrDeferDialog, broker.ErrNoSession, broker.ErrDeferDead, broker.ErrDeadLetterAgain, broker.ErrNotForJobs,
	}},
}

// errnoOf returns the code of the ABI for an error of the broker.
func errnoOf(err error) abi.Errno {
	for _, e := range errnos {
		if slices.ContainsFunc(e.errs, func(target error) bool { return errors.Is(err, target) }) {
			return e.no
		}
	}
	return abi.ErrRefused
}

// Refusals returns the names of the error codes that a guest can get when the broker rejects a call, as docs/reference/abi.md lists them.
func Refusals() []string {
	names := []string{abi.ErrRefused.Name()}
	for _, e := range errnos {
		names = append(names, e.no.Name())
	}
	return names
}

// RefusalOf returns a broker error that gives a guest the named code, for fake brokers. It returns nil for a name that is not among Refusals.
func RefusalOf(code string) error {
	if code == abi.ErrRefused.Name() {
		return broker.ErrQuota
	}
	for _, e := range errnos {
		if e.no.Name() == code {
			return e.errs[0]
		}
	}
	return nil
}
