package redisbroker

import "parley/broker/redisbroker/internal/journal"

// Journals returns the store of plugins' logs, failures and statistics. It is part of Parley's implementation: read them with package admin.
func (b *Broker) Journals() *journal.Journals { return journal.New(b.conn) }
