package api

import (
	"time"

	"parley/broker"
)

// SendOptions adds an idempotency key to a send, or stores it in a queue that is off.
type SendOptions = broker.SendOptions

// CancelOptions changes how scheduled messages are cancelled.
type CancelOptions = broker.CancelOptions

// Sent is the result of a send with options.
type Sent struct {
	Receipts []Receipt `json:"receipts"`
	Replayed bool      `json:"replayed"` // the idempotency key was known: nothing was stored, and Receipts are those of the first send
}

// CallRequest sends one message on a new dialog and waits for the answer.
type CallRequest struct {
	From, To string // services; no plugin may serve the queue of From, because it would take the answer
	Contract string // default DEFAULT
	Message  Outgoing
	Wait     time.Duration
}
