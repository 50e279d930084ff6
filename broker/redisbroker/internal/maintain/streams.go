package maintain

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
)

// EmptyNodes runs repeatedly, because a host of an earlier release may still be running after this host has started.
const (
	emptyNodesEvery = 5 * time.Minute
	emptyNodesRetry = 5 * time.Second
)

// EmptyNodes is the NamespaceTask that removes the stream nodes without entries which earlier releases left.
type EmptyNodes struct {
	conn *conn.Client
	dir  *catalog.Directory
	next atomic.Int64 // Unix milliseconds
}

// NewEmptyNodes returns a task that is due at once.
func NewEmptyNodes(conn *conn.Client, dir *catalog.Directory) *EmptyNodes {
	return &EmptyNodes{conn: conn, dir: dir}
}

// Due implements NamespaceTask.
func (e *EmptyNodes) Due() bool { return time.Now().UnixMilli() >= e.next.Load() }

// Run implements NamespaceTask. A queue that fails does not stop the others.
func (e *EmptyNodes) Run(ctx context.Context) (failed error) {
	var prefixes []string
	for _, name := range e.dir.Now().QueueNames() {
		prefixes = append(prefixes, e.conn.Keys().Prefix(name))
	}
	for _, ofNode := range e.conn.ByNode(ctx, prefixes) {
		for some := range slices.Chunk(ofNode, duesTogether) {
			for _, answer := range e.conn.CallMany(ctx, "drop_empty_nodes", some, "") {
				failed = cmp.Or(failed, answer.Err)
			}
		}
	}
	pause := emptyNodesEvery
	if failed != nil {
		pause = emptyNodesRetry
	}
	e.next.Store(time.Now().Add(pause).UnixMilli())
	return e.conn.Fault("drop empty stream nodes", failed)
}
