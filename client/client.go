// Package client sends, receives, settles and peeks at messages, and runs dialogs.
//
// Start with [Open], send with [Client.SendJSON] or [Client.Send], and receive with [Client.Messages]. On a job queue, use
// [Client.StartJob] and [Client.WaitJob]. The methods that take or return types of package api mirror the HTTP API.
//
// It links neither the WebAssembly runtime nor the command line, so it suits any program that only produces or consumes messages.
// Operator tasks are in package admin.
package client

import (
	"cmp"
	"context"
	"log/slog"
	"sync"

	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/system/buildinfo"
	"parley/internal/text/optionnames"
)

// Defaults of Options.
const (
	DefaultURL       = "redis://127.0.0.1:6379"
	DefaultNamespace = "default"
)

// Credentials are the passwords and TLS files that are not part of the URL.
type Credentials = redisbroker.Credentials

// Options configures Open. Every field is optional.
type Options struct {
	URL           string // in one of URLForms; default DefaultURL
	Credentials   Credentials
	Namespace     string       // default DefaultNamespace
	Name          string       // identifies this process in events and locks; default the host name
	AllowEviction bool         // accept a Redis that may evict keys, and so lose messages
	Logger        *slog.Logger // receives warnings; nil discards them
}

// URLForms returns an example of each supported form of URL.
func URLForms() []string {
	var forms []string
	for _, form := range redisbroker.Forms() {
		forms = append(forms, form[1])
	}
	return forms
}

// Broker returns the equivalent options of package redisbroker.
func (o Options) Broker() redisbroker.Options {
	opt := redisbroker.Options{
		URL: cmp.Or(o.URL, DefaultURL), Credentials: o.Credentials, Namespace: cmp.Or(o.Namespace, DefaultNamespace),
		AllowEviction: o.AllowEviction, ClientName: o.Name, Build: buildinfo.Current().Version,
	}
	if o.Logger != nil {
		opt.Log = o.Logger.Warn
	}
	return opt
}

// Client is a connection pool to one namespace. It is safe for concurrent use, and combines concurrent sends into fewer Redis calls.
type Client struct {
	broker  *redisbroker.Broker
	options Options
	sender  model.Sender
	dialogs model.Dialogs
	tracer  Tracer // nil: sends are not traced

	telemetry Telemetry // nil: deliveries are not observed

	uncertainPaths *sync.Map // those whose last receive had a message that a dead receiver had prefetched

	closed     context.Context // ends with Close
	markClosed context.CancelFunc
}

// Open connects to Redis and checks that the server is suitable.
func Open(ctx context.Context, opt Options) (*Client, error) {
	b, err := redisbroker.Open(ctx, opt.Broker())
	if err != nil {
		return nil, optionnames.Reword(err)
	}
	return New(b, opt), nil
}

// OpenEmbedded starts an in-memory broker inside this process, for tests and demos. Close discards its data.
func OpenEmbedded(ctx context.Context, opt Options) (*Client, error) {
	b, err := redisbroker.OpenEmbedded(ctx, opt.Broker())
	if err != nil {
		return nil, err
	}
	opt.URL = b.URL()
	return New(b, opt), nil
}

// New wraps a broker that was opened with opt. Closing the client closes the broker.
func New(b *redisbroker.Broker, opt Options) *Client {
	closed, cancel := context.WithCancel(context.Background())
	return &Client{broker: b, options: opt, sender: b, dialogs: b, uncertainPaths: new(sync.Map), closed: closed, markClosed: cancel}
}

// Tracer adds spans and trace context to sends. *tracing.Telemetry implements it.
type Tracer interface {
	// Sender wraps sends to queues and topics.
	Sender(next model.Sender) model.Sender
	// Dialogs wraps sends on conversations.
	Dialogs(next model.Dialogs) model.Dialogs
}

// WithTracer returns a client that shares c's connections and traces its sends.
func (c *Client) WithTracer(t Tracer) *Client {
	traced := *c
	traced.sender, traced.dialogs, traced.tracer = t.Sender(c.broker), t.Dialogs(c.broker), t
	return &traced
}

// Broker returns the underlying broker, for what neither client nor admin offers.
func (c *Client) Broker() *redisbroker.Broker { return c.broker }

// Options returns the options that c was opened with. They may contain passwords.
func (c *Client) Options() Options { return c.options }

// Namespace returns the name of c's namespace.
func (c *Client) Namespace() string { return c.broker.Namespace() }

// Ping checks that Redis responds.
func (c *Client) Ping(ctx context.Context) error { return c.broker.Ping(ctx) }

// Close closes the connections, and ends every loop over Messages.
func (c *Client) Close() error {
	c.markClosed()
	return c.broker.Close()
}
