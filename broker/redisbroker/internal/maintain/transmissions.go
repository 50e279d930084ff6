package maintain

import (
	"context"

	"parley/internal/model"
)

// transmitTask, followed by the target, names the chore of one transmission stream.
const transmitTask = "transmit to "

// startTransmissions starts a separate chore for each transmission stream of a queue, so that a slow or unreachable target does not block
// the others.
func (m *Maintainer) startTransmissions(ctx context.Context, prefix string) {
	m.start(ctx, prefix, "transmissions", func(ctx context.Context, _ *model.MaintenanceReport) error {
		targets, err := m.transmitter.Targets(ctx, prefix)
		for _, t := range targets {
			m.startIn(ctx, m.transmitter.Pool(ctx, prefix, t), prefix, transmitTask+t, func(ctx context.Context, rep *model.MaintenanceReport) error {
				at, err := m.transmitter.TransmitStream(ctx, prefix, t, rep)
				m.planDue(prefix, at)
				return err
			})
		}
		return err
	})
}

// forwardDeadLetters starts forwarding the dead letters of those queues that have forward_dead_letters_to.
func (m *Maintainer) forwardDeadLetters(ctx context.Context, queues []string) {
	for _, q := range queues {
		if e, _ := m.dir.Now().Queue(q); e.Settings.ForwardDeadTo != "" {
			m.start(ctx, m.conn.Keys().Prefix(q), "forward dead letters", func(ctx context.Context, rep *model.MaintenanceReport) error {
				return m.transmitter.ForwardDeadLetters(ctx, q, rep)
			})
		}
	}
}
