// Package recovery raises and lifts the recovery fence: after a restart or failover of Redis, the queues that receipts can change wait
// until their databases have swept. The scripts notice the change by themselves (scripts/lazy/recovery.lua), if they can call INFO.
package recovery

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/hosts"
	"parley/broker/redisbroker/internal/receipts"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/model/fence"
)

// recheckInterval is how often all queues are checked although nothing seems to have changed. That renews the database's claims.
const recheckInterval = 10 * time.Second

// sweptFor is how long after its last Recovery this client is taken to sweep a database. It outlasts a call that times out.
const sweptFor = time.Minute

// Fences keeps the marks of this client's databases on the queues that they can change.
type Fences struct {
	conn        *conn.Client
	dir         *catalog.Directory
	rotation    catalog.Rotation // of Withdraw
	receipts    *receipts.Receipts
	transmitter *transmit.Transmitter
	published   func(topic string)

	mu        sync.Mutex
	databases map[string]*watched // by name
}

// watched is a database that this client sweeps.
type watched struct {
	database fence.Database
	askedAt  time.Time // when Recovery was last called, even in vain
	last     check

	held    map[string]bool // a cache of heldBy, since a restore asks for each queue
	heldFor *catalog.Known
}

func (w *watched) holds(known *catalog.Known, queue string) bool {
	if w.heldFor != known {
		w.held, w.heldFor = heldBy(w.database.Scope, known), known
	}
	return w.held[queue]
}

// check is the result of checking all queues.
type check struct {
	at       time.Time
	database fence.Database
	servers  map[string]string // by key prefix; see Fences.servers
	known    *catalog.Known
	isClear  bool // every queue existed, and none waited for the database
	isBlind  bool // it has a mark on a server whose scripts cannot notice a change
}

// New returns the fences of the namespace of conn. published is called when a receipt has left messages at a topic.
func New(conn *conn.Client, dir *catalog.Directory, receipts *receipts.Receipts, transmitter *transmit.Transmitter, published func(topic string)) *Fences {
	return &Fences{conn: conn, dir: dir, receipts: receipts, transmitter: transmitter, published: published, databases: map[string]*watched{}}
}

// ForNewQueues returns a function that gives the meta.swept of a queue that has to be created. Redis may have lost that queue, and with it the
// marks from which a script could tell that. So it waits for each database that has reported unapplied receipts, and in a restore also for
// those of this client that can change it.
func (f *Fences) ForNewQueues(ctx context.Context, isRestore bool) (func(queue string) string, error) {
	reports, err := hosts.New(f.conn).Databases(ctx)
	reports = slices.DeleteFunc(reports, func(r model.DatabaseReport) bool { return r.PendingReceipts == 0 || r.Age >= reportedWithin })
	return func(queue string) (marks string) {
		awaited := map[string]bool{}
		for i := range reports {
			awaited[reports[i].Name] = true
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		for name, w := range f.databases {
			if isRestore && time.Since(w.askedAt) <= sweptFor && w.holds(f.dir.Now(), queue) {
				awaited[name], w.last.isClear = true, false // so that the next Recovery finds the mark
			}
		}
		for name := range awaited {
			marks += record.Escape(name) + "=" + raisedMark + ","
		}
		return marks
	}, err
}

// IsBlind reports whether the fence of a database rises only when a host reconnects, because scripts cannot call INFO.
func (f *Fences) IsBlind(database string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := f.databases[database]
	return w != nil && w.last.isBlind
}

// noteAsked records that this client sweeps d, and returns its last check.
func (f *Fences) noteAsked(d *fence.Database) check {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.databases[d.Name] == nil {
		f.databases[d.Name] = &watched{}
	}
	w := f.databases[d.Name]
	w.database, w.askedAt, w.heldFor = *d, time.Now(), nil
	return w.last
}

func (f *Fences) noteChecked(c *check) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := f.databases[c.database.Name]
	if c.isBlind && !w.last.isBlind {
		f.conn.Log("scripts cannot call INFO, so the recovery fence rises only when a host reconnects or starts; "+
			"until then, jobs can act on a state that a lost commit had replaced", "database", c.database.Name)
	}
	w.last = *c
}

// Recovery returns the recovery that d owes, or nil. While nothing changes it makes one call per node, or two if scripts cannot call INFO.
func (f *Fences) Recovery(ctx context.Context, d *fence.Database) (model.Recovery, error) {
	last := f.noteAsked(d)
	if err := f.dir.Fresh(ctx); err != nil {
		return nil, err
	}
	known := f.dir.Now()
	prefixes := f.conn.Keys().Prefixes(known.QueueNames())
	servers, err := f.servers(ctx, prefixes)
	if err != nil {
		return nil, err
	}
	isUnchanged := known == last.known && maps.Equal(servers, last.servers) && d.Equal(&last.database)
	if last.isClear && isUnchanged && time.Since(last.at) < recheckInterval {
		return nil, nil
	}
	marks, err := f.claim(ctx, d, known, changeSince(last.servers, servers))
	if err != nil {
		return nil, err
	}
	now := check{at: time.Now(), database: *d, servers: servers, known: known}
	var isBehind bool
	for _, m := range marks {
		isBehind = isBehind || m.state == stateBehind
		now.isBlind = now.isBlind || m.state != stateNone && m.server == unknownServer && !f.conn.Emulated()
	}
	now.isClear = !isBehind && len(marks) == len(prefixes)
	if f.noteChecked(&now); !isBehind {
		return nil, nil
	}
	return &recovery{Fences: f, database: d, marks: marks, servers: servers}, nil
}

// claim gives d a mark on the queues of its scope. It returns the marks of all queues, since other hosts may give d another scope.
func (f *Fences) claim(ctx context.Context, d *fence.Database, known *catalog.Known, change string) (map[string]mark, error) {
	held := heldBy(d.Scope, known)
	var inScope, others []string
	for _, queue := range known.QueueNames() {
		if held[queue] {
			inScope = append(inScope, queue)
		} else {
			others = append(others, queue)
		}
	}
	marks, err := f.mark(ctx, d, watch, change, f.conn.Keys().Prefixes(inScope))
	if err != nil {
		return nil, err
	}
	ofOthers, err := f.mark(ctx, d, look, change, f.conn.Keys().Prefixes(others))
	maps.Copy(marks, ofOthers)
	return marks, err
}

// changeSince compares two results of Fences.servers, and returns what recovery_mark is to be told.
func changeSince(before, now map[string]string) string {
	if before == nil {
		return "started"
	}
	for prefix, server := range now {
		if earlier, known := before[prefix]; known && earlier != server {
			return "changed"
		}
	}
	return ""
}

// servers returns, by prefix, a name that changes when its node restarts or fails over: the replication id, or else that of a connection.
func (f *Fences) servers(ctx context.Context, prefixes []string) (map[string]string, error) {
	servers := make(map[string]string, len(prefixes))
	for _, onNode := range f.conn.ByNode(ctx, prefixes) {
		if len(onNode) == 0 {
			continue
		}
		reply, err := f.conn.RepeatStrings(ctx, "recovery_mark", onNode[0]+"meta", "", "", ask, "", "")
		if err != nil {
			return nil, err
		}
		server := reply[0]
		if server == unknownServer {
			connection, err := f.conn.ConnectionID(ctx, onNode[0])
			if err != nil {
				return nil, err
			}
			server = connection
		}
		for _, prefix := range onNode {
			servers[prefix] = server
		}
	}
	return servers, nil
}
