package archive

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

const (
	maintainEvery = 2 * time.Second
	callsPerQueue = 100 // in one pass of maintenance, so that a large archive does not delay the others
)

// Archive has the archives of all queues. It is a maintain.NamespaceTask.
type Archive struct {
	conn     *conn.Client
	dir      *catalog.Directory
	nextPass atomic.Int64 // Unix milliseconds
}

// New returns an Archive whose maintenance is due.
func New(conn *conn.Client, dir *catalog.Directory) *Archive { return &Archive{conn: conn, dir: dir} }

func (a *Archive) key(queue, name string) string { return a.conn.Keys().Prefix(queue) + name }

// Queues returns the queues of the cached catalog that have an archive.
func (a *Archive) Queues() []broker.QueueSettings {
	return a.dir.Now().SettingsWith(func(q *broker.QueueSettings) bool { return q.Archive })
}

// Due implements maintain.NamespaceTask.
func (a *Archive) Due() bool { return time.Now().UnixMilli() >= a.nextPass.Load() }

// Run implements maintain.NamespaceTask. A queue that fails does not stop the others.
func (a *Archive) Run(ctx context.Context) (failed error) {
	a.nextPass.Store(time.Now().Add(maintainEvery).UnixMilli())
	for _, q := range a.Queues() {
		failed = cmp.Or(failed, a.maintain(ctx, q.Name))
	}
	return failed
}

func (a *Archive) maintain(ctx context.Context, queue string) error {
	for range callsPerQueue {
		if err := a.dir.Fresh(ctx); err != nil { // outdated settings could delete what is now to be kept
			return err
		}
		e, _ := a.dir.Now().Queue(queue)
		retention, database := e.Settings.ArchiveRetention.Milliseconds(), record.Escape(e.Settings.ArchiveDatabase)
		reply, err := a.conn.Repeat(ctx, "archive_due", a.key(queue, "meta"), a.conn.Now(), retention, database)
		if err != nil || reply != "MORE" {
			return a.conn.Fault("maintain the archive of "+queue, err)
		}
	}
	a.nextPass.Store(0)
	return nil
}
