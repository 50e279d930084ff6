package guest

import (
	"errors"
	"slices"

	"parley/broker"
	"parley/sdk/abi"
)

// errnos maps broker errors to the codes that a guest gets. Any other error is abi.ErrRefused.
var errnos = []struct {
	err *broker.Error
	no  abi.Errno
}{
	{broker.ErrUnknownConversation, abi.ErrUnknownConversation},
	{broker.ErrForeignConversation, abi.ErrUnknownConversation},
	{broker.ErrHandleMissing, abi.ErrUnknownConversation},
	{broker.ErrConversationEnded, abi.ErrConversationState},
	{broker.ErrConversationState, abi.ErrConversationState},
	{broker.ErrTimerState, abi.ErrConversationState},
	{broker.ErrMoveState, abi.ErrConversationState},
	{broker.ErrUnknownEntity, abi.ErrUnknownQueue},
	{broker.ErrUnknownService, abi.ErrUnknownService},
	{broker.ErrUnknownContract, abi.ErrUnknownContract},
	{broker.ErrTypeNotInContract, abi.ErrType},
	{broker.ErrTargetOnly, abi.ErrType},
	{broker.ErrInitiatorOnly, abi.ErrType},
	{broker.ErrMessageSize, abi.ErrTooLarge},
	{broker.ErrPropertySize, abi.ErrTooLarge},
	{broker.ErrHeaderSize, abi.ErrTooLarge},
	{broker.ErrPropertyCount, abi.ErrTooLarge},
	{broker.ErrTraceContextSize, abi.ErrTooLarge},
	{broker.ErrJobDataSize, abi.ErrTooLarge},
	{broker.ErrNotJobQueue, abi.ErrNoJob},
	{broker.ErrNoState, abi.ErrNoState},
	{broker.ErrNotAvailable, abi.ErrNotAvailable},
	{broker.ErrInvalid, abi.ErrInvalid},
	{broker.ErrName, abi.ErrInvalid},
	{broker.ErrReservedProperty, abi.ErrInvalid},
	{broker.ErrPropertyValue, abi.ErrInvalid},
	{broker.ErrLifetime, abi.ErrInvalid},
	{broker.ErrTimerValue, abi.ErrInvalid},
	{broker.ErrTimerBeyondLifetime, abi.ErrInvalid},
	{broker.ErrErrorCode, abi.ErrInvalid},
	{broker.ErrErrorText, abi.ErrInvalid},
	{broker.ErrErrorTextLong, abi.ErrInvalid},
	{broker.ErrDeadLetterSend, abi.ErrInvalid},
	{broker.ErrDeferDialog, abi.ErrInvalid},
	{broker.ErrNoSession, abi.ErrInvalid},
	{broker.ErrDeferDead, abi.ErrInvalid},
	{broker.ErrDeadLetterAgain, abi.ErrInvalid},
	{broker.ErrNotForJobs, abi.ErrInvalid},
}

// errnoOf returns the code of the ABI for an error of the broker.
func errnoOf(err error) abi.Errno {
	for _, e := range errnos {
		if errors.Is(err, e.err) {
			return e.no
		}
	}
	return abi.ErrRefused
}

// Refusals returns the names of the error codes that a guest can get when the broker rejects a call, as docs/reference/abi.md lists them.
func Refusals() []string {
	names := []string{abi.ErrRefused.Name()}
	for _, e := range errnos {
		if name := e.no.Name(); !slices.Contains(names, name) {
			names = append(names, name)
		}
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
			return e.err
		}
	}
	return nil
}
