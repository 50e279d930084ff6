// Package client sends, receives, settles and peeks at messages, and runs dialogs.
//
// Start with [Open], send with [Client.SendJSON] or [Client.Send], and receive with [Client.Messages]. On a job queue, use
// [Client.StartJob] and [Client.WaitJob]. The methods that take or return types of package api mirror the HTTP API.
//
// It links neither the WebAssembly runtime nor the command line, so it suits any program that only produces or consumes messages.
// Operator tasks are in package admin.
package client

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"parley/broker/redisbroker"
	"parley/internal/diagnose/observe"
	"parley/internal/hidden"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/optionnames"
)

// Defaults of Options.
const (
	DefaultURL       = inclient.DefaultURL       // "redis://127.0.0.1:6379"
	DefaultNamespace = inclient.DefaultNamespace // "default"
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
	return convert.All(redisbroker.Forms(), func(form *[2]string) string { return form[1] })
}

// Client is a connection pool to one namespace. It is safe for concurrent use, and combines concurrent sends into fewer Redis calls.
type Client struct {
	//lint:ignore U1000 package hidden reaches it by a method
	parts
	broker  *redisbroker.Broker
	options Options
	sender  model.Sender
	dialogs model.Dialogs

	telemetry observe.Client // nil: sends and deliveries are not observed

	uncertainPaths *sync.Map // those whose last receive had a message that a dead receiver had prefetched

	closed     context.Context // ends with Close
	markClosed context.CancelFunc
}

type parts = hidden.Field[inclient.Parts]

// Open connects to Redis and checks that the server is suitable.
func Open(ctx context.Context, opt Options) (*Client, error) {
	b, err := redisbroker.Open(ctx, inclient.Options(opt).ForStore())
	if err != nil {
		return nil, optionnames.Reword(err)
	}
	return newClient(b, opt), nil
}

// OpenEmbedded starts an in-memory broker inside this process, for tests and demos. Close discards its data.
func OpenEmbedded(ctx context.Context, opt Options) (*Client, error) {
	b, err := redisbroker.OpenEmbedded(ctx, inclient.Options(opt).ForStore())
	if err != nil {
		return nil, err
	}
	opt.URL = b.URL()
	return newClient(b, opt), nil
}

func init() {
	inclient.Wrap = func(b *redisbroker.Broker) any { return newClient(b, Options{}) }
}

// newClient wraps a broker that was opened with opt. Closing the client closes the broker.
func newClient(b *redisbroker.Broker, opt Options) *Client {
	closed, cancel := context.WithCancel(context.Background())
	c := &Client{broker: b, options: opt, sender: b, dialogs: b, uncertainPaths: new(sync.Map), closed: closed, markClosed: cancel}
	*inclient.Of(c) = inclient.Parts{Store: b, Closed: closed, WorkflowTasks: c.workflowTasks}
	return c
}

// Broker is the broker of a client, as far as a test controls it.
type Broker struct{ store *redisbroker.Broker }

// Broker returns the broker that c is connected to.
func (c *Client) Broker() Broker { return Broker{c.broker} }

// SetClockAhead sets the clock of an embedded broker ahead of the machine's by d. Sleeps, delays, timers and retries become due, and locks expire.
// On Redis it does nothing.
func (b Broker) SetClockAhead(d time.Duration) { b.store.SetClockAhead(d) }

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
