// Package admin has the operator's use cases: queues, topics, definitions, dead letters, plugins and hosts. Pass a client to [New], and call the
// methods of the [Admin], such as [Admin.Queues] and [Admin.SearchDeadLetters]. No host needs to run.
//
// A use case takes a context and a request and returns a result. It prints nothing; long ones report progress through a callback.
// Destructive ones come in two steps: PlanX says what would happen, so that a front end can ask for confirmation, and X executes that plan.
//
// Every use case authorizes the principal of its context; see [WithPrincipal]. Those of package client do not: check them with the Authorize methods.
package admin

import (
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/diagnose/stranded"
	"parley/internal/hidden"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
)

// Admin operates one namespace. It is safe for concurrent use.
type Admin struct {
	//lint:ignore U1000 package hidden reaches it by a method
	hiddenUseCases

	client *client.Client
	broker *redisbroker.Broker
	tokens cached[tokenIndex]
	routes cached[routes]
	losses cached[[]broker.Event]

	requests *stranded.RequestFinder

	histories   histories
	loadForTest inadmin.TestLoader // nil unless a host serves its API with this Admin
}

type hiddenUseCases = hidden.Field[inadmin.UseCases]

// local implements inadmin.UseCases.
type local struct{ *Admin }

// New returns an Admin that uses c's connections.
func New(c *client.Client) *Admin {
	a := &Admin{client: c, broker: inclient.Store(c), requests: new(stranded.RequestFinder)}
	*hidden.Of(a) = local{a}
	return a
}

// Client returns the client that a was created with.
func (a *Admin) Client() *client.Client { return a.client }

// storeOptions is for the use cases that connect without a client.
func storeOptions(opt client.Options) redisbroker.Options { return inclient.Options(opt).ForStore() }
