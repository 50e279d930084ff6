// Package parley embeds Parley in a Go program: send messages, and handle them with Go functions and WebAssembly plugins side by side.
//
// Sending takes a connection and a call:
//
//	c, err := parley.Open(ctx, parley.Options{URL: "redis://127.0.0.1:6379"})
//	…
//	_, err = c.SendJSON(ctx, "emails", Email{To: "ada@example.com"})
//
// A [Server] is a complete host, which the parley command can monitor and deploy plugins to:
//
//	s := parley.NewServer(c, parley.ServerOptions{})
//	s.HandleFunc("emails", func(ctx context.Context, m *parley.Message) error {
//		return m.Send("audit", parley.Outgoing{Body: m.Body}) // committed together with the ack
//	})
//	err = s.Run(ctx)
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
	"parley/host/native"
)

type (
	// Client sends, receives and peeks at messages. It is safe for concurrent use.
	Client = client.Client
	// Options configures Open. Every field is optional.
	Options = client.Options
	// Outgoing is a message to send.
	Outgoing = broker.Outgoing

	// Handler handles the messages of one queue. Returning nil commits; an error or a panic rolls back.
	Handler = native.Handler
	// HandlerFunc adapts a function to Handler.
	HandlerFunc = native.HandlerFunc
	// Message is a delivered message. Its methods stage sends, dialog calls, timers and state in the attempt's transaction.
	Message = native.Message
	// Dialog describes a conversation for Message.Begin.
	Dialog = native.Dialog
	// Conversation is one side of a dialog.
	Conversation = native.Conversation
)

// The kinds of a Message. A handler of a service must expect all four.
const (
	Application = broker.KindApp
	EndDialog   = broker.KindEndDialog   // the far side ended the conversation
	ErrorKind   = broker.KindError       // the far side or the broker ended it with an error; see Message.Failure
	DialogTimer = broker.KindDialogTimer // the conversation's timer fired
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
