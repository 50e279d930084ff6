// Package inclient reaches what a client.Client hides from users.
package inclient

import (
	"cmp"
	"context"
	"log/slog"

	"parley/broker/redisbroker"
	"parley/internal/hidden"
	"parley/internal/system/buildinfo"
	"parley/internal/workflow"
)

// Parts are the hidden parts of a client.
type Parts struct {
	Store  *redisbroker.Broker
	Closed context.Context // ends when the client is closed
	// WorkflowTasks returns a new dispatcher, which serves the HTTP API's routes for workflows in Node and Python.
	WorkflowTasks func() *workflow.Dispatcher
}

// Of returns the parts of a client.
func Of(c hidden.Owner[Parts]) *Parts { return hidden.Of(c) }

// Store returns the store of a client.
func Store(c hidden.Owner[Parts]) *redisbroker.Broker { return Of(c).Store }

// Wrap returns a *client.Client for a store that a test has opened with options of its own. Package client sets it.
var Wrap func(*redisbroker.Broker) any

// Defaults of Options.
const (
	DefaultURL       = "redis://127.0.0.1:6379"
	DefaultNamespace = "default"
)

// Options has the fields of client.Options, which converts to it.
type Options struct {
	URL           string
	Credentials   redisbroker.Credentials
	Namespace     string
	Name          string
	AllowEviction bool
	Logger        *slog.Logger
}

// ForStore returns the equivalent options of the store.
func (o Options) ForStore() redisbroker.Options {
	opt := redisbroker.Options{
		URL: cmp.Or(o.URL, DefaultURL), Credentials: o.Credentials, Namespace: cmp.Or(o.Namespace, DefaultNamespace),
		AllowEviction: o.AllowEviction, ClientName: o.Name, Build: buildinfo.Current().Version,
	}
	if o.Logger != nil {
		opt.Log = o.Logger.Warn
	}
	return opt
}
