package maintain

import (
	"context"
	"errors"
	"strings"
	"sync"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// blockages mirrors the blocked tasks that Redis has (scripts/lazy/tasks.lua), so that this client logs each change once.
type blockages struct {
	mu    sync.Mutex                 // guards tasks
	tasks map[string]map[string]bool // key prefix of a queue → its blocked tasks
}

// noteBlocked logs how the blocked tasks of a queue differ from those that were known.
func (m *Maintainer) noteBlocked(prefix string, blocked []broker.BlockedTask) {
	b := &m.blockages
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.tasks[prefix]
	delete(b.tasks, prefix)
	for _, t := range blocked {
		if !before[t.Task] {
			m.conn.Log("maintenance is blocked", "queue", m.conn.Keys().QueueOf(prefix), "task", t.Task, "reason", t.Reason)
		}
		delete(before, t.Task)
		b.add(prefix, t.Task)
	}
	for task := range before {
		m.conn.Log("maintenance resumed", "queue", m.conn.Keys().QueueOf(prefix), "task", task)
	}
}

// add notes a blocked task; b.mu is held.
func (b *blockages) add(prefix, task string) {
	if b.tasks[prefix] == nil {
		b.tasks[prefix] = map[string]bool{}
	}
	b.tasks[prefix][task] = true
}

// recordFailure stores why a task failed, for events, metrics and `queue show`. The caller logs it, because Redis may be unable to store it.
func (m *Maintainer) recordFailure(ctx context.Context, prefix, task string, err error) {
	unreachable := errors.Is(err, broker.ErrUnreachable) || errors.Is(err, context.DeadlineExceeded)
	if ctx.Err() != nil || errors.Is(err, broker.ErrRights) || unreachable && !strings.HasPrefix(task, transmitTask) {
		return // the queue's own server is unreachable; a transmission's failure may come from another server
	}
	prefix, task = m.owner(prefix, task)
	if m.storeReason(ctx, prefix, task, record.EscapeReason(err.Error())) {
		m.blockages.mu.Lock()
		defer m.blockages.mu.Unlock()
		m.blockages.add(prefix, task)
	}
}

// clearFailure removes the stored failure of a task that works again, whichever host stored it.
func (m *Maintainer) clearFailure(prefix, task string) {
	if task == everything { // the queue is idle, so Redis stores no failure any more
		m.noteBlocked(prefix, nil)
		return
	}
	prefix, task = m.owner(prefix, task)
	m.blockages.mu.Lock()
	stored := m.blockages.tasks[prefix][task]
	delete(m.blockages.tasks[prefix], task)
	m.blockages.mu.Unlock()
	if stored {
		m.storeReason(m.conn.Life(), prefix, task, "")
	}
}

// owner returns where a task's failure is stored, and under which name: a queue reports for its dead-letter queues.
func (m *Maintainer) owner(prefix, task string) (queuePrefix, name string) {
	if !record.IsSubQueue(prefix) {
		return prefix, task
	}
	keys := m.conn.Keys()
	return keys.Prefix(keys.QueueOf(prefix)), task + " in " + keys.PathOf(prefix)
}

func (m *Maintainer) storeReason(ctx context.Context, prefix, task, reason string) bool {
	ctx, cancel := context.WithTimeout(ctx, server.LookTimeout)
	defer cancel()
	_, err := m.conn.Run(ctx, "blocked", prefix+"meta", m.conn.Now(), record.Escape(task), reason)
	return err == nil
}
