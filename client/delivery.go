package client

import (
	"context"
	"time"

	"parley/api"
	"parley/broker"
)

// Delivery is a message from [Client.Messages] or [Client.Browse]. Every field is safe to read: one that does not apply has its zero value.
// Its methods may be called from any goroutine.
type Delivery struct {
	Body          []byte            // as sent; a compressed body is already decompressed
	Properties    map[string]string // the sender's, and those that Parley adds
	PropertyTypes map[string]broker.PropertyType
	broker.StandardProperties

	Queue          string // the path that it was read from
	SequenceNumber int64
	MessageID      string
	SessionID      string
	Type           string
	Kind           broker.Kind // broker.KindApp, except for the system messages of a dialog
	Conversation   string      // the handle for SendOnDialog and EndDialog
	Status         broker.Status
	Attempt        int // failed deliveries plus one
	EnqueuedAt     time.Time
	ExpiresAt      time.Time

	Reason, Description string // why it was dead-lettered
	LastError           string // of the last failed attempt; set on dead letters and by Browse

	lock *lock // nil from Browse
}

func newDelivery(path string, m *broker.Message) *Delivery {
	d := &Delivery{
		Body: m.Body, Properties: m.Properties, PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties,
		Queue: path, SequenceNumber: m.SequenceNumber, MessageID: m.MessageID, SessionID: m.SessionID, Type: m.Type, Kind: m.Kind,
		Conversation: m.Conversation, Status: m.Status, Attempt: m.Delivery(), EnqueuedAt: m.EnqueuedAt, ExpiresAt: m.ExpiresAt, LastError: m.LastError,
	}
	if dead := m.Dead; dead != nil {
		d.Reason, d.Description, d.LastError = dead.Reason, dead.Description, dead.LastError
	}
	return d
}

// Complete removes the message from its queue. It returns [broker.ErrLockLost] if the lock has expired or the message is already settled.
//
// Like Abandon and DeadLetter, it takes up to 10 s even if ctx has ended, so that a shutdown does not repeat finished work. After an error the lock
// is no longer renewed: call it again soon, or the message is redelivered.
func (d *Delivery) Complete(ctx context.Context) error {
	return d.settle(ctx, api.Settlement{Action: api.ActionComplete})
}

// Abandon counts a failed delivery and records description as its error. The message is redelivered after the queue's retry backoff.
func (d *Delivery) Abandon(ctx context.Context, description string) error {
	return d.settle(ctx, api.Settlement{Action: api.ActionAbandon, Description: description})
}

// DeadLetter moves the message to the dead-letter queue.
func (d *Delivery) DeadLetter(ctx context.Context, reason, description string) error {
	return d.settle(ctx, api.Settlement{Action: api.ActionDeadLetter, Reason: reason, Description: description})
}

func (d *Delivery) settle(ctx context.Context, s api.Settlement) error {
	if d.lock == nil {
		return broker.ErrInvalid.With("message %d has no lock: only a delivery from Messages can be settled", d.SequenceNumber)
	}
	return d.lock.settle(ctx, s)
}
