package migrate

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/define"
	"parley/broker/redisbroker/internal/hosts"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// checkEvery is how often a host checks for clients of the old release.
const checkEvery = 30 * time.Second

// Migrator migrates a namespace when a client connects, and as a maintenance task of hosts.
type Migrator struct {
	conn    *conn.Client
	dir     *catalog.Directory
	definer *define.Definer

	mu      sync.Mutex // guards the fields below
	checked time.Time
	seen    string // the generation at the last check
}

// New returns the migrator of the namespace of conn.
func New(conn *conn.Client, dir *catalog.Directory, definer *define.Definer) *Migrator {
	return &Migrator{conn: conn, dir: dir, definer: definer}
}

// AtConnect migrates before the client touches a queue. Only an unsafe mix of builds is fatal: one failed node of a Cluster must not lock
// clients out of the others.
func (m *Migrator) AtConnect(ctx context.Context) error {
	generation, _, err := m.generation(ctx)
	if err == nil && generation != "" {
		err = m.migrateAll(ctx, generation)
	}
	if err == nil || errors.Is(err, broker.ErrFormat) || ctx.Err() != nil {
		return err
	}
	m.conn.Log("cannot finish checking for and migrating data of release 0.1; hosts will retry", "error", err)
	return nil
}

// Due reports whether to call Run now.
func (m *Migrator) Due() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.checked) >= checkEvery
}

// Run migrates what old clients wrote after this host connected. It waits for an interval in which none connected, so that they have finished.
func (m *Migrator) Run(ctx context.Context) error {
	generation, stable, err := m.generation(ctx)
	if err != nil || generation == "" || !stable {
		return err
	}
	return cmp.Or(m.migrateAll(ctx, generation), m.retryInexact(ctx, generation))
}

// generation returns a value that changes when a client of the old release connects or one of its hosts stops, "" if it never used the
// namespace, and whether the previous call returned the same.
func (m *Migrator) generation(ctx context.Context) (generation string, stable bool, err error) {
	old, err := hosts.FindFirstRelease(ctx, m.conn)
	if err == nil && old.Connects != "" {
		defs := m.dir.Now().Definitions()
		generation, err = old.Connects+"/"+strconv.Itoa(len(old.Hosts)), old.CheckMix(defs.All(), m.conn.Clustered())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	stable, m.seen, m.checked = generation == m.seen, generation, time.Now()
	return generation, stable, err
}

func (m *Migrator) migrateAll(ctx context.Context, generation string) error {
	key := m.conn.Keys().Key("migrated")
	done, err := m.conn.Redis().Get(ctx, key).Result()
	if done == generation || err != nil && !server.IsNil(err) {
		return m.conn.Fault("migrate", err)
	}
	_, failed := m.definer.Reconcile(ctx) // the old release configures queues with fewer settings
	for _, prefixes := range m.conn.ByNode(ctx, m.prefixes()) {
		for _, prefix := range prefixes {
			err := m.migrate(ctx, prefix, generation, false)
			if failed = cmp.Or(failed, err); errors.Is(err, broker.ErrUnreachable) {
				break
			}
		}
	}
	if failed != nil {
		return failed
	}
	return m.conn.Fault("migrate", m.conn.Redis().Set(ctx, key, generation, 0).Err())
}

// retryInexact migrates again where readers disturbed the migration, or where a long-lived old sender has made the byte count negative.
func (m *Migrator) retryInexact(ctx context.Context, generation string) error {
	prefixes := m.prefixes()
	state, bytes := make([]*redis.SliceCmd, len(prefixes)), make([]*redis.StringCmd, len(prefixes))
	_, err := m.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i, prefix := range prefixes {
			state[i], bytes[i] = pipe.HMGet(ctx, prefix+"migration", "again", "phase"), pipe.HGet(ctx, prefix+"meta", "bytes")
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return m.conn.Fault("migrate", err)
	}
	var failed error
	for i, prefix := range prefixes {
		if cmp.Or(state[i].Val()...) != nil || strings.HasPrefix(bytes[i].Val(), "-") {
			failed = cmp.Or(failed, m.migrate(ctx, prefix, generation, true))
		}
	}
	return failed
}

// prefixes returns the key prefixes of all queues and their sub-queues.
func (m *Migrator) prefixes() (all []string) {
	for _, name := range m.dir.Now().QueueNames() {
		prefix := m.conn.Keys().Prefix(name)
		all = append(all, prefix, prefix+"d:", prefix+"t:")
	}
	return all
}

// slowSteps is the number of steps after which a user is told why the command waits.
const slowSteps = 200

func (m *Migrator) migrate(ctx context.Context, prefix, generation string, force bool) error {
	path := m.conn.Keys().PathOf(prefix)
	for step := 0; ; step++ {
		status, err := m.conn.Repeat(ctx, "migrate", prefix+"meta", m.conn.Now(), generation, record.Flag(force && step == 0))
		if err != nil {
			return &define.QueueError{Prefix: prefix, Err: m.conn.Fault("migrate "+path, err)}
		}
		if status != "MORE" {
			return nil
		}
		if step == slowSteps && !force {
			m.conn.Log("migrating a large queue of release 0.1; this is safe to interrupt", "queue", path)
		}
	}
}
