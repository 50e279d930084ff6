package redisbroker

import "parley/broker/redisbroker/internal/activitylog"

// Activity returns the store of plugins' logs, failures and statistics. It is part of Parley's implementation: read them with package admin.
func (b *Broker) Activity() *activitylog.Store { return activitylog.New(b.conn) }
