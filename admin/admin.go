// Package admin has the operator's use cases: queues, topics, definitions, dead letters, plugins and hosts.
//
// A use case takes a context and a request and returns a result. It prints nothing; long ones report progress through a callback.
// Destructive ones come in two steps: PlanX says what would happen, so that a front end can ask for confirmation, and X executes that plan.
//
// Every use case authorizes the principal of its context; see [WithPrincipal]. Those of package client do not: check them with the Authorize methods.
package admin

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/diagnose/stranded"
)

// Admin operates one namespace. It is safe for concurrent use.
type Admin struct {
	// LoadForTest is set by the host whose API this Admin serves. Without it there are no test runs.
	LoadForTest func(ctx context.Context, plugin, version string, run func(*TestVersion) error) error

	client *client.Client
	broker *redisbroker.Broker
	tokens cached[tokenIndex]
	routes cached[routes]
	losses cached[[]broker.Event]

	requests *stranded.RequestFinder

	histories histories
}

// New returns an Admin that uses c's connections.
func New(c *client.Client) *Admin {
	return &Admin{client: c, broker: c.Broker(), requests: new(stranded.RequestFinder)}
}

// Client returns the client that a was created with.
func (a *Admin) Client() *client.Client { return a.client }
