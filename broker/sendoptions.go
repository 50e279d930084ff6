package broker

import (
	"context"
	"time"
)

// Bounds of idempotency keys.
const (
	DefaultIdempotencyWindow = 24 * time.Hour
	MaxIdempotencyWindow     = 7 * 24 * time.Hour
)

// SendOptions changes how one send is stored. With the zero value it is a plain Send.
type SendOptions struct {
	// IdempotencyKey makes the send happen once per queue or topic, whichever client repeats it within IdempotencyWindow. The key covers all
	// messages of the send and is stored atomically with them. Only its hash is stored, so it may have any length.
	IdempotencyKey string
	// IdempotencyWindow counts from the first send. It defaults to DefaultIdempotencyWindow and is at most MaxIdempotencyWindow.
	IdempotencyWindow time.Duration
	// AnyContent accepts a repeat whose messages differ from those of the first send. Otherwise that is ErrIdempotencyKeyReused.
	// Trace context is never compared.
	AnyContent bool
	// ForgetOnPurge ends the key's window when an operator purges or deletes the send's message, so that a repeat is stored again.
	ForgetOnPurge bool
	// MessageKeys has a further idempotency key for each message, so that one which was sent before, alone or in another batch, is dropped as a
	// duplicate. It needs IdempotencyKey and AnyContent.
	MessageKeys []string
	// StoreWhileOff stores the messages in a queue that is off, where they wait. A queue that is disabled for sends still rejects them.
	// Behind the recovery fence they wait too, and their receipts have the sequence number 0.
	StoreWhileOff bool
	// JobOwner is recorded in the jobs that the send starts and the messages that it schedules, for access checks.
	// A send with an owner debounces only that owner's jobs.
	JobOwner string
	// Signal goes to the job that the send's one message starts, or else to the unfinished job with its id. Both happen, or neither.
	Signal *JobSignal
	// AsSignal makes the send's one message a signal with this name, for the job whose id is its MessageID. It starts no job, but waits
	// for one: for its TTL, or else for DefaultSignalWait. Then, or if the job has ended, it becomes a transfer dead letter of the queue.
	AsSignal string
}

// CancelOptions changes how scheduled messages are cancelled.
type CancelOptions struct {
	// Owner, if set, finds only the messages that were sent with this SendOptions.JobOwner.
	Owner string
	// IdempotencyKey makes a repeat within a minute succeed again, from any client.
	IdempotencyKey string
}

// SendResult is the result of a send with options.
type SendResult struct {
	Receipts []Receipt
	Replayed bool // the idempotency key was known: nothing was stored, and Receipts are those of the first send
}

// OptionSender is a Sender that takes options.
type OptionSender interface {
	// SendWith is Send with options. After ErrUnknownStored, repeating the call with the same idempotency key is safe from any client.
	SendWith(ctx context.Context, queue string, opt SendOptions, msgs ...Outgoing) (SendResult, error)
}
