// Package recovery raises and lifts the recovery fence: after a restart or failover of Redis, the queues that receipts can change wait
// until each database has swept. The scripts notice the change by themselves (scripts/lazy/recovery.lua).
package recovery

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/receipts"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/transmit"
)

// The verbs of the script recovery_mark.
const (
	ask     = "ask"
	watch   = "watch"
	raise   = "raise"
	applied = "applied"
	swept   = "swept"
	forget  = "forget"
)

// recheckInterval is how often all queues are checked although nothing seems to have changed, as after an operator removed the marks.
const recheckInterval = 10 * time.Second

// sweptFor is how long after its last Recovery this client is taken to sweep a database. It outlasts a call that times out.
const sweptFor = time.Minute

// Fences keeps the marks of this client's databases on all queues.
type Fences struct {
	conn        *conn.Client
	dir         *catalog.Directory
	receipts    *receipts.Receipts
	transmitter *transmit.Transmitter
	published   func(topic string)

	mu      sync.Mutex
	checked map[string]check     // by database
	askedAt map[string]time.Time // by database: when Recovery was last called, even in vain
}

// check is the result of checking all queues.
type check struct {
	at      time.Time
	servers map[string]string // key prefix → replication id of its node
	known   *catalog.Known
	isClear bool // every queue existed, and none waited for the database
}

// New returns the fences of the namespace of conn. published is called when a receipt has left messages at a topic.
func New(conn *conn.Client, dir *catalog.Directory, receipts *receipts.Receipts, transmitter *transmit.Transmitter, published func(topic string)) *Fences {
	return &Fences{
		conn: conn, dir: dir, receipts: receipts, transmitter: transmitter, published: published,
		checked: map[string]check{}, askedAt: map[string]time.Time{},
	}
}

// Raised returns the meta.swept of a queue that waits for each database that this client sweeps. A queue that Redis has lost has no marks
// left from which a script could tell that. The next Recovery checks all queues.
func (f *Fences) Raised() (marks string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for database, at := range f.askedAt {
		if time.Since(at) > sweptFor {
			continue
		}
		marks += record.Escape(database) + "=,"
		last := f.checked[database]
		last.isClear = false
		f.checked[database] = last
	}
	return marks
}

// mark is an answer of recovery_mark.
type mark struct {
	server   string
	isBehind bool // the database has yet to sweep
	hasInbox bool
}

// Recovery implements the method of that name of redisbroker.Broker. While nothing changes it makes one call per node.
func (f *Fences) Recovery(ctx context.Context, database string) (broker.Recovery, error) {
	f.mu.Lock()
	f.askedAt[database] = time.Now()
	f.mu.Unlock()
	if err := f.dir.Fresh(ctx); err != nil {
		return nil, err
	}
	known := f.dir.Now()
	prefixes := f.prefixes(known.QueueNames())
	servers, err := f.servers(ctx, prefixes)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	last := f.checked[database]
	f.mu.Unlock()
	isUnchanged := known == last.known && maps.Equal(servers, last.servers)
	if last.isClear && isUnchanged && time.Since(last.at) < recheckInterval {
		return nil, nil
	}
	verb := watch
	if hasChanged(last.servers, servers) { // Redis may have gone back to before a queue got its mark
		verb = raise
	}
	marks, err := f.mark(ctx, database, verb, "", prefixes)
	if err != nil {
		return nil, err
	}
	r := &recovery{Fences: f, database: database, marks: marks}
	isBehind := r.isBehind()
	f.mu.Lock()
	f.checked[database] = check{at: time.Now(), servers: servers, known: known, isClear: !isBehind && len(marks) == len(prefixes)}
	f.mu.Unlock()
	if !isBehind {
		return nil, nil
	}
	return r, nil
}

func hasChanged(before, now map[string]string) bool {
	for prefix, server := range now {
		if earlier, known := before[prefix]; known && earlier != server {
			return true
		}
	}
	return false
}

func (f *Fences) prefixes(queues []string) []string {
	prefixes := make([]string, len(queues))
	for i, queue := range queues {
		prefixes[i] = f.conn.Keys().Prefix(queue)
	}
	return prefixes
}

// servers asks each node once for its replication id.
func (f *Fences) servers(ctx context.Context, prefixes []string) (map[string]string, error) {
	servers := make(map[string]string, len(prefixes))
	for _, onNode := range f.conn.ByNode(ctx, prefixes) {
		if len(onNode) == 0 {
			continue
		}
		reply, err := f.conn.RepeatStrings(ctx, "recovery_mark", onNode[0]+"meta", "", "", ask, "")
		if err != nil {
			return nil, err
		}
		for _, prefix := range onNode {
			servers[prefix] = reply[0]
		}
	}
	return servers, nil
}

// mark calls recovery_mark for each prefix, and returns the answers of the queues that exist.
func (f *Fences) mark(ctx context.Context, database, verb, server string, prefixes []string) (map[string]mark, error) {
	marks := make(map[string]mark, len(prefixes))
	var failed error
	for _, onNode := range f.conn.ByNode(ctx, prefixes) {
		for i, answer := range f.conn.CallMany(ctx, "recovery_mark", onNode, f.conn.Now(), record.Escape(database), verb, server) {
			switch reply := conn.ToStrings(answer.Value); {
			case answer.Err != nil:
				failed = cmp.Or(failed, f.conn.Fault("check the recovery fence", answer.Err))
			case reply[0] == "CHANGED":
				failed = receipts.ErrServerChanged
			case reply[0] != "NOENT":
				marks[onNode[i]] = mark{server: reply[0], isBehind: reply[1] == "1", hasInbox: reply[2] == "1"}
			}
		}
	}
	return marks, failed
}

// Forget removes the marks of a database, and returns how many queues had one.
func (f *Fences) Forget(ctx context.Context, database string) (queues int, err error) {
	names, err := f.dir.QueueNames(ctx)
	if err != nil {
		return 0, err
	}
	marks, err := f.mark(ctx, database, forget, "", f.prefixes(names))
	for _, m := range marks {
		if m.isBehind {
			queues++
		}
	}
	if err != nil || queues == 0 {
		return queues, err
	}
	return queues, f.conn.NamespaceEvent(ctx, "type", "fence_lifted", "queue", "", "database", record.Escape(database), "client", record.Escape(f.conn.Actor(ctx)))
}
