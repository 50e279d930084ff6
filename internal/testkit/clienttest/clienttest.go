// Package clienttest makes clients of stores that tests have opened themselves.
package clienttest

import (
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/hidden/inclient"
)

// Of returns a client that uses store. Closing it closes the store.
func Of(store *redisbroker.Broker) *client.Client { return inclient.Wrap(store).(*client.Client) }
