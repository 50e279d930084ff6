package migrate

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

const queuesPerTrip = 200

// slowSteps is the number of steps on one queue after which a user is told why the migration takes long.
const slowSteps = 200

// prefixes returns those of the catalog's queues, and of removed ones, whose deletion may be unfinished.
func (m *Migrator) prefixes(ctx context.Context) (prefixes []string, err error) {
	entries, err := m.conn.Redis().HKeys(ctx, m.conn.Keys().Key("entities")).Result()
	for _, entry := range entries {
		if name, isQueue := strings.CutPrefix(strings.TrimPrefix(entry, "mark/"), "q/"); isQueue {
			prefixes = append(prefixes, m.conn.Keys().Prefix(name))
		}
	}
	return prefixes, m.conn.Fault("read the catalog", err)
}

// RepairNode is for a script that has found no queue at key, and reports whether to call it again. If the queue is in an earlier format, it converts
// all queues of that node: a script that writes to another queue would take that for deleted. Errors: those of Require.
func (m *Migrator) RepairNode(ctx context.Context, key string) (hasQueue bool, err error) {
	prefix, isMeta := strings.CutSuffix(key, "meta")
	if !isMeta {
		return false, nil
	}
	statuses, err := m.conn.Redis().HMGet(ctx, key, record.StatusField, "status", "state", "upgrading").Result()
	if err != nil || cmp.Or(statuses[1:]...) == nil {
		return err == nil && statuses[0] != nil, m.conn.Fault("read the status of a queue", err)
	}
	if err := m.Require(ctx); err != nil {
		return false, err
	}
	prefixes, err := m.prefixes(ctx)
	if err != nil {
		return false, err
	}
	own := m.conn.Keys().Prefix(m.conn.Keys().QueueOf(prefix))
	return true, m.convertQueues(ctx, m.conn.ByNode(ctx, append(prefixes, own))[m.conn.HomeOf(ctx, own)])
}

// convertQueues is for queues of one node. Subscriptions come before their topics, whose prefixes begin theirs, so that a topic never misses one.
func (m *Migrator) convertQueues(ctx context.Context, prefixes []string) error {
	needsIndexes, err := m.hasWritesOfFirstRelease(ctx)
	if err != nil {
		return err
	}
	slices.Sort(prefixes)
	slices.Reverse(prefixes)
	for some := range slices.Chunk(slices.Compact(prefixes), queuesPerTrip) {
		for i, answer := range m.conn.CallMany(ctx, "upgrade_queue", some, m.conn.Now(), record.Flag(needsIndexes)) {
			step, err := answer.Value, answer.Err
			for err == nil && step != "DONE" {
				switch step {
				case "INDEXES":
					err = m.rebuildIndexes(ctx, some[i])
				case "JOBS":
					err = m.packJobs(ctx, some[i])
				}
				if err == nil {
					step, err = m.conn.Repeat(ctx, "upgrade_queue", some[i]+"meta", m.conn.Now(), record.Flag(needsIndexes))
				}
			}
			if err != nil {
				return m.conn.Fault("migrate queue "+m.conn.Keys().PathOf(some[i]), err)
			}
		}
	}
	return nil
}

func (m *Migrator) packJobs(ctx context.Context, prefix string) error {
	for {
		if step, err := m.conn.Repeat(ctx, "upgrade_jobs", prefix+"meta", m.conn.Now()); err != nil || step == "DONE" {
			return err
		}
	}
}

// hasWritesOfFirstRelease compares the number of connections by 0.1 with that at which a later release last rebuilt all indexes, with no host of 0.1 left.
func (m *Migrator) hasWritesOfFirstRelease(ctx context.Context) (bool, error) {
	boot, rebuilt := m.conn.Redis().Get(ctx, m.conn.Keys().Key("boot")), m.conn.Redis().Get(ctx, m.conn.Keys().Key("migrated")) // users' ACLs lack MGET
	for _, err := range []error{boot.Err(), rebuilt.Err()} {
		if err != nil && !server.IsNil(err) {
			return false, m.conn.Fault("check for data of release 0.1", err)
		}
	}
	connections := strings.TrimPrefix(boot.Val(), "closed")
	return connections != "" && rebuilt.Val() != connections+"/0", nil
}

// rebuildIndexes reads each message of a queue and its sub-queues once.
func (m *Migrator) rebuildIndexes(ctx context.Context, prefix string) error {
	for steps, entities := 0, []string{"d:", "t:", ""}; len(entities) > 0; steps++ {
		step, err := m.conn.Repeat(ctx, "upgrade_indexes", prefix+entities[0]+"meta", m.conn.Now())
		if err != nil {
			return err
		}
		if step == "DONE" {
			entities = entities[1:]
		}
		if steps == slowSteps {
			m.conn.Log("migrating a large queue of release 0.1; this is safe to interrupt", "queue", m.conn.Keys().PathOf(prefix))
		}
	}
	return nil
}
