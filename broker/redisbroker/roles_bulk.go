package redisbroker

import "parley/broker/redisbroker/internal/bulkstate"

// BulkState returns the store of bulk actions. It is meant for package admin, which has their use cases.
func (b *Broker) BulkState() bulkstate.Store { return bulkstate.New(b.conn) }
