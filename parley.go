// Package parley embeds Parley in a Go program: send messages, and handle them with Go functions and WebAssembly plugins side by side.
//
// # Sending
//
// [Open] returns a [Client]. Share one; it batches concurrent sends.
//
//	c, err := parley.Open(ctx, parley.Options{URL: "redis://127.0.0.1:6379"})
//	…
//	_, err = c.SendJSON(ctx, "emails", Email{To: "ada@example.com"})
//	_, err = c.SendJSONWith(ctx, "emails", reminder, parley.Outgoing{Delay: time.Hour, SessionID: "ada"})
//
// See [client.Client.SendJSON], [client.Client.SendJSONWith], [client.Client.Send] for bytes, [client.Client.SendBatch], and [client.Client.SendWith]
// for idempotency keys.
//
// # Handling
//
// A [Server] is a complete host, which the parley command can monitor and deploy plugins to. It runs handlers concurrently, each attempt in a
// transaction:
//
//	s := parley.NewServer(c, parley.ServerOptions{})
//	parley.HandleJSON(s, "emails", func(ctx context.Context, m *parley.Message, e Email) error {
//		return m.Send("sent", parley.Outgoing{Body: []byte(e.To)}) // committed together with the ack
//	})
//	err = s.Run(ctx)
//
// See [HandleJSON], [Server.HandleFunc] for other bodies, and the errors [DeadLetter], [RetryAfter] and [Postpone].
//
// # Receiving in a loop
//
// Without a Server, [client.Client.Messages] yields one [Delivery] after another and renews their locks:
//
//	for d, err := range c.Messages(ctx, "sent") {
//		if err != nil {
//			return err
//		}
//		fmt.Printf("%s\n", d.Body)
//		if err := d.Complete(ctx); err != nil {
//			log.Print(err) // the message will be redelivered
//		}
//	}
//
// [client.Client.Browse] reads messages and dead letters without locking them.
//
// # Jobs
//
// On a queue with the setting jobs, each message has a status, progress and a result:
//
//	job, err := c.StartJob(ctx, "reports", parley.Outgoing{MessageID: "q3", Body: query})
//	…
//	job, err = c.WaitJob(ctx, job.JobRef)
//	…
//	err = job.DecodeResult(&report) // an error if the job failed or was cancelled
//
// See [client.Client.StartJob], [client.Client.WaitJob], [client.Client.WatchJob] for progress, [client.Client.Job], [client.Client.Jobs],
// [client.Client.CancelJob] and [client.Client.RetryJob]. They return a [parley/api.Job], and take a [parley/api.JobRef] with its queue and id.
//
// A handler calls [native.Message.SetResult] and [native.Message.Progress]; a loop calls
// [client.Delivery.CompleteWithResult] and [client.Delivery.Progress], and learns of a cancellation from [client.Delivery.Context].
//
// # Other packages
//
// Tests can use [OpenEmbedded] instead of Redis. A program that only sends can import package client instead, which does not link the WebAssembly
// runtime. Operator tasks, such as resubmitting dead letters, are in package admin.
//
// Importing this package or running a Server changes no process-wide state.
package parley

import (
	"context"
	"time"

	"parley/broker"
	"parley/client"
	"parley/internal/runner/native"
)

type (
	// Client sends, receives and peeks at messages. It is safe for concurrent use. Its methods are those of [client.Client], chiefly
	// [client.Client.Send], [client.Client.SendJSON], [client.Client.SendJSONWith], [client.Client.Messages] and [client.Client.Browse].
	Client = client.Client
	// Options configures Open. Every field is optional; see [client.Options].
	Options = client.Options
	// Outgoing is a message to send: its Body, and options such as Delay, MessageID, SessionID and TTL. See [broker.Outgoing].
	Outgoing = broker.Outgoing
	// Delivery is a message that a Client has received. See [client.Delivery] for its fields, and settle it with [client.Delivery.Complete],
	// [client.Delivery.Abandon] or [client.Delivery.DeadLetter].
	Delivery = client.Delivery

	// Handler handles the messages of one queue. Returning nil commits; an error or a panic rolls back.
	Handler = native.Handler
	// HandlerFunc adapts a function to Handler.
	HandlerFunc = native.HandlerFunc
	// BatchFunc is a Handler that gets all messages of a batch in one call. See [Top] and [BatchWait].
	BatchFunc = native.BatchFunc
	// Message is what a Handler gets. Send, Reply, Put, Delete, Begin, Signal, Cancel and SetResult stage effects in the attempt's transaction, and Tx
	// is its database transaction. Get reads its group's state, JSON decodes its body, and Key makes an idempotency key. For all methods, run
	// go doc parley/internal/runner/native.Message.
	Message = native.Message
	// Dialog describes a conversation for [native.Message.Begin].
	Dialog = native.Dialog
	// Conversation is one side of a dialog. Its methods are Handle, Send, End, EndWithError, MoveTo, Timer, TimerCron and CancelTimer.
	Conversation = native.Conversation
)

// The kinds of a Message. A handler of a service must expect all four.
const (
	Application = broker.KindApp
	EndDialog   = broker.KindEndDialog   // the far side ended the conversation
	ErrorKind   = broker.KindError       // the far side or the broker ended it with an error; see Message.Failure
	DialogTimer = broker.KindDialogTimer // the conversation's timer fired
)

// The errors that programs most often handle. Compare them with errors.Is; package broker has the rest.
var (
	ErrUnknownEntity = broker.ErrUnknownEntity // the queue, topic or subscription does not exist
	ErrQueueDisabled = broker.ErrQueueDisabled // an operator or a poison message turned the queue off
	ErrMessageSize   = broker.ErrMessageSize   // the message is larger than the queue allows
	ErrQuota         = broker.ErrQuota         // the queue or Redis is full
	ErrUnreachable   = broker.ErrUnreachable   // Redis did not answer, or rejected the credentials
	ErrUnknownStored = broker.ErrUnknownStored // the send may have been stored: repeat it with the same MessageID
	ErrLockLost      = broker.ErrLockLost      // the lock expired, or the message is already settled
	ErrUnknownJob    = broker.ErrUnknownJob    // the job was never started, or is no longer kept
	ErrJobCancelled  = broker.ErrJobCancelled  // the cause with which the context of a cancelled job ends
)

// Open connects to Redis and checks that the server is suitable.
func Open(ctx context.Context, opt Options) (*Client, error) { return client.Open(ctx, opt) }

// OpenEmbedded starts an in-memory broker inside this process, for tests and demos. It runs the same scripts as Redis does. Close discards its data.
func OpenEmbedded(ctx context.Context, opt Options) (*Client, error) {
	return client.OpenEmbedded(ctx, opt)
}

// DeadLetter returns an error with which a handler moves its message to the dead-letter queue without a retry. Staged effects are discarded.
func DeadLetter(reason, description string) error { return native.DeadLetter(reason, description) }

// RetryAfter wraps a handler's error so that the next attempt comes after pause instead of the queue's backoff. The failure still counts.
func RetryAfter(err error, pause time.Duration) error { return native.RetryAfter(err, pause) }

// Postpone returns an error with which a handler rolls back without counting a failure, for outages and rate limits. The next attempt comes after
// pause, or with 0 after a backoff of 1 s doubling to 5 min.
func Postpone(pause time.Duration) error { return native.Postpone(pause) }
