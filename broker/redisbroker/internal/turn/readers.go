package turn

import (
	"sync"
	"sync/atomic"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/promote"
)

// Readers opens readers, and releases in the background the units of those whose server did not answer.
type Readers struct {
	Shares MemoryShares

	conn      *conn.Client
	dir       *catalog.Directory
	endpoints *catalog.Endpoints
	replicas  *catalog.Replicas
	promoter  *promote.Promoter
	effects   *effect.Encoder

	onPublished func(topic string)

	readerN atomic.Int64
	owed    owed

	largeState  sync.Map // queues that warnOfLargeState has warned about
	cappedDelay sync.Map // the same for warnOfCappedDelay
	unbatched   sync.Map // paths whose settings rule out the batches that a reader has asked for, once that is logged
}

// NewReaders returns a Readers with no open reader.
func NewReaders(conn *conn.Client, dir *catalog.Directory, endpoints *catalog.Endpoints, replicas *catalog.Replicas, promoter *promote.Promoter, effects *effect.Encoder) *Readers {
	return &Readers{conn: conn, dir: dir, endpoints: endpoints, replicas: replicas, promoter: promoter, effects: effects}
}
