package maintain

import (
	"cmp"
	"context"

	"parley/broker/redisbroker/internal/promote"
	"parley/internal/model"
)

// followUp re-arms the timers and reaps the readers that a reply of due named. Replies queue up while the chore runs: each names other timers,
// and one that was dropped would cost those timers their next runs.
func (m *Maintainer) followUp(ctx context.Context, prefix string, d *promote.DueReply) {
	m.state.mu.Lock()
	m.state.followUps[prefix] = append(m.state.followUps[prefix], d)
	m.state.mu.Unlock()
	m.start(ctx, prefix, "timers and dead readers", func(ctx context.Context, rep *model.MaintenanceReport) error {
		m.state.mu.Lock()
		replies := m.state.followUps[prefix]
		delete(m.state.followUps, prefix)
		m.state.mu.Unlock()
		var failed error
		for _, d := range replies {
			err := m.promoter.FollowDue(ctx, prefix, d, rep)
			if failed = cmp.Or(failed, err); err == nil && (d.More || len(d.Dead) > 0) {
				m.dueAgain(ctx, prefix)
			}
		}
		return failed
	})
}
