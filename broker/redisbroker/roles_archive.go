package redisbroker

import "parley/broker/redisbroker/internal/archive"

// DialogArchive reads and moves ended conversations. Its type is internal: a Go program uses package admin.
func (b *Broker) DialogArchive() *archive.Archive { return b.archive }
