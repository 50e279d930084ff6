package sdk

import (
	"errors"
	"runtime"
	"time"

	"parley/sdk/abi"
	"parley/sdk/internal/attempt"
	"parley/sdk/internal/cause"
)

// Handler handles one unit of work. nil commits it; an error rolls it back, or dead-letters it if it comes from DeadLetter.
type Handler func(*Unit) error

var registered Handler

// Handle registers the handler of the plugin. Call it from init; the last call wins.
func Handle(h Handler) { registered = h }

// deadLetter is the error that asks for the dead-letter queue.
type deadLetter struct{ reason, description string }

func (d *deadLetter) Error() string {
	if d.description == "" {
		return d.reason
	}
	return d.reason + ": " + d.description
}

// DeadLetter returns an error that, returned by the handler (wrapped or not), moves all messages of the unit to the
// dead-letter queue instead of trying again. Nothing that was staged happens. For one message of several, see
// Message.DeadLetter. A batch of plain messages is rolled back instead, and each comes again alone. Reason and description are cut at 4,096 characters.
func DeadLetter(reason, description string) error {
	return &deadLetter{reason, description}
}

// retryAfter is an error with the pause it asks for.
type retryAfter struct {
	err   error
	pause time.Duration
}

func (r *retryAfter) Error() string { return r.err.Error() }
func (r *retryAfter) Unwrap() error { return r.err }

// RetryAfter wraps err to request the next attempt after pause, instead of the queue's backoff. The rollback counts
// like any other. Pauses are whole milliseconds, 0 or more.
func RetryAfter(err error, pause time.Duration) error {
	if err == nil {
		err = errors.New("the handler asked for a retry")
	}
	return &retryAfter{err, pause}
}

// run runs one attempt and returns the result code of parley_handle.
func run(u *Unit, h Handler) int32 {
	if h == nil {
		u.host.fail("the plugin registered no handler: call sdk.Handle from init")
		return abi.Rollback
	}
	err := invoke(u, h)
	u.life.end() // not deferred: that costs a tenth of a short attempt, and a panic discards the instance anyway
	if err == nil {
		return abi.Commit
	}
	if hasWorkLeft() {
		u.host.fail("\x00discard")
	}
	var dead *deadLetter
	if errors.As(err, &dead) {
		u.host.deadLetter(dead.reason, dead.description)
		return abi.DeadLetter
	}
	var retry *retryAfter
	if errors.As(err, &retry) {
		u.host.retryAfter(retry.pause.Milliseconds())
	}
	var postponed *postponement
	if errors.As(err, &postponed) {
		u.host.postpone(postponed.milliseconds)
	}
	if retry == nil && postponed == nil && failedOnEndedDialog(u, err) {
		u.host.deadLetter("ConversationEnded", err.Error())
		return abi.DeadLetter
	}
	u.host.fail(abi.CausePrefix + cause.Encode(err))
	u.host.fail(err.Error())
	return abi.Rollback
}

// failedOnEndedDialog reports an error that no retry can fix, and whose rollbacks would turn the queue off. A batch is rolled back, so that
// its messages come again one at a time.
func failedOnEndedDialog(u *Unit, err error) bool {
	return errors.Is(err, abi.ErrConversationState) && u.host.messageCount() == 1
}

func invoke(u *Unit, h Handler) error {
	if attempt.Announce != nil {
		attempt.Announce(u)
	}
	var end func()
	if attempt.Begin != nil {
		end = attempt.Begin(u)
	}
	beginWork()
	err := h(u)
	if err == nil && runtime.NumGoroutine() > 1 { // calls are slow in WebAssembly, so most handlers make just this one
		finishWork()
	}
	if end != nil {
		end()
	}
	return err
}

// result converts a host function's return value to an error, or nil if it is not negative.
func result(n int32) error {
	if n < 0 {
		return abi.Errno(n)
	}
	return nil
}
