package native

import (
	"context"
	"errors"
	"time"
)

// Handler handles the messages of one queue. It is called from many goroutines at once, but never for two messages of one session or conversation
// group.
type Handler interface {
	// Handle returns nil to commit. Any error rolls back; see DeadLetter, RetryAfter and Postpone for other outcomes.
	//
	// ctx carries the attempt's span. It ends at the timeout, when a graceful shutdown runs out of time, and when the host loses its lease.
	Handle(ctx context.Context, m *Message) error
}

// HandlerFunc adapts a function to Handler.
type HandlerFunc func(ctx context.Context, m *Message) error

// Handle implements Handler.
func (f HandlerFunc) Handle(ctx context.Context, m *Message) error { return f(ctx, m) }

// BatchFunc is a Handler that gets all messages of a unit in one call. Any other Handler is called for each in turn, in one transaction.
type BatchFunc func(ctx context.Context, batch []*Message) error

// Handle implements Handler, with a batch of one.
func (f BatchFunc) Handle(ctx context.Context, m *Message) error { return f(ctx, []*Message{m}) }

// Errors of the methods that stage effects. All others come from package broker, such as broker.ErrUnknownEntity.
var (
	// ErrAttemptDone is returned after the handler has returned or was abandoned.
	ErrAttemptDone = errors.New("the attempt is over: stage effects before the handler returns")
	// ErrEffectLimit is returned when an attempt stages too much. The attempt is rolled back even if the handler ignores it.
	ErrEffectLimit = errors.New("too many staged effects")
)

type deadLetter struct{ reason, description string }

func (d *deadLetter) Error() string {
	if d.description == "" {
		return d.reason
	}
	return d.reason + ": " + d.description
}

// DeadLetter returns an error that moves the message to the dead-letter queue without a retry. It may be wrapped. Staged effects are discarded; to keep
// them, call [Message.DeadLetter] and return nil. Reason and description are truncated to 4,096 characters.
func DeadLetter(reason, description string) error { return &deadLetter{reason, description} }

type retryAfter struct {
	error
	pause time.Duration
}

func (r *retryAfter) Unwrap() error { return r.error }

// RetryAfter wraps err so that the next attempt comes after pause instead of the queue's backoff. The failure counts like any other.
func RetryAfter(err error, pause time.Duration) error {
	if err == nil {
		err = errors.New("the handler asked for a retry")
	}
	return &retryAfter{err, max(pause, 0)}
}

type postponement struct{ pause time.Duration }

func (*postponement) Error() string { return "the handler asked to be postponed" }

// Postpone returns an error that rolls back without counting a failure, for outages and rate limits. It may be wrapped. The next attempt comes after
// pause, or with 0 after a backoff of 1 s doubling to 5 min. A message that is still postponed after max_postponement is dead-lettered.
func Postpone(pause time.Duration) error { return &postponement{max(pause, 0)} }
