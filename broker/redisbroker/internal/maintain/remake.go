package maintain

import (
	"context"

	"parley/broker/redisbroker/internal/conn"
	"parley/internal/model"
)

// locksAtOnce is how many locks of a queue one call checks for holders that are not registered readers.
const locksAtOnce = 1000

// ghostsAnswered handles one queue's reply in a batch of ghosts calls, and repairs lanes that lost their consumer group. It
// returns an error if the node has failed.
func (m *Maintainer) ghostsAnswered(ctx context.Context, prefix string, a conn.AnswerOf) error {
	if a.Err != nil {
		return m.queueFailed(ctx, prefix, "ghosts", a.Err)
	}
	m.worked(prefix, "ghosts")
	switch conn.ToStrings(a.Value)[0] {
	case "NOENT":
		m.startRemake(ctx, prefix)
	case "NOGROUP":
		m.start(ctx, prefix, "rebuild", func(ctx context.Context, rep *model.MaintenanceReport) error {
			rep.Repaired = append(rep.Repaired, m.conn.Keys().QueueOf(prefix))
			return m.promoter.Rebuild(ctx, prefix)
		})
	}
	return nil
}

func (m *Maintainer) startRemake(ctx context.Context, prefix string) {
	m.start(ctx, prefix, "remake", func(ctx context.Context, rep *model.MaintenanceReport) error {
		return m.remake(ctx, m.conn.Keys().QueueOf(prefix), rep)
	})
}

// remake configures a queue whose keys are gone although the directory has it: a master of a Cluster came back empty, or an apply
// has not reached it yet.
func (m *Maintainer) remake(ctx context.Context, queue string, rep *model.MaintenanceReport) error {
	if err := m.dir.Load(ctx); err != nil { // it may have been deleted just now
		return err
	}
	known := m.dir.Now()
	if _, ok := known.Queue(queue); !ok {
		return nil
	}
	isLost, err := m.restorer.IsLost(ctx, queue)
	if err != nil {
		return err
	}
	if err := m.definer.Configure(ctx, queue, known, known.ServicesByQueue()[queue]); err != nil {
		return err
	}
	if err := m.schedules.RestoreQueueSchedules(ctx, queue); err != nil || !isLost {
		return err
	}
	rep.Repaired = append(rep.Repaired, queue)
	return m.restorer.TellLost(ctx, queue)
}
