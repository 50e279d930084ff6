package maintain

import (
	"context"
	"errors"
	"maps"
	"slices"

	"parley/broker/redisbroker/internal/define"
	"parley/internal/model"
)

// NamespaceTask is maintenance that belongs to no single queue. It keeps its own schedule.
type NamespaceTask interface {
	// Due reports whether to call Run now.
	Due() bool
	// Run does the work. A define.QueueError is shown as a blocked task of its queue.
	Run(context.Context) error
}

// SetNamespaceTasks registers tasks by the name that logs use. Call it before the first pass.
func (m *Maintainer) SetNamespaceTasks(tasks map[string]NamespaceTask) { m.namespaceTasks = tasks }

// startNamespaceTasks runs the due tasks in the background, and logs when one starts to fail or recovers.
func (m *Maintainer) startNamespaceTasks(ctx context.Context) {
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	for name, task := range m.namespaceTasks {
		if m.state.chores[name] != nil || !task.Due() {
			continue
		}
		m.state.start(ctx, nil, name, func(ctx context.Context, _ *model.MaintenanceReport) {
			err := task.Run(ctx)
			m.recordOutcome(ctx, name, err)
			m.state.mu.Lock()
			defer m.state.mu.Unlock()
			switch {
			case ctx.Err() != nil || !m.state.say("task "+name, "", err):
			case err != nil:
				m.conn.Log("a maintenance task failed and will be retried", "task", name, "error", err)
			default:
				m.conn.Log("a maintenance task works again", "task", name)
			}
		})
	}
}

func (m *Maintainer) recordOutcome(ctx context.Context, task string, err error) {
	if at, ok := errors.AsType[*define.QueueError](err); ok {
		m.recordFailure(ctx, at.Prefix, task, err)
	}
	if err != nil {
		return
	}
	m.blockages.mu.Lock()
	blocked := slices.Collect(maps.Keys(m.blockages.tasks))
	m.blockages.mu.Unlock()
	for _, prefix := range blocked {
		m.clearFailure(prefix, task)
	}
}
