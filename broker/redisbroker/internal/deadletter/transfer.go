package deadletter

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// isTransfer reports whether path is that of a transfer dead-letter queue. Its messages have their own sequence numbers and their own target
// queues.
func isTransfer(path string) bool { return broker.ParsePath(path).Sub == broker.SubTransfer }

// unsent is the counterpart of refusal for a transfer dead letter.
func unsent(queue string, seq int64, _ string, a []string) (int64, error) {
	where := broker.FormatTransferDeadLetterPath(queue)
	if a[0] == "DONE" {
		return record.Int(a[1]), broker.ErrResubmitted.With("dead letter %d of %s was sent again already", seq, where)
	}
	return 0, stays(where, seq, a)
}

// stay returns, for each dead letter, why its target queue would reject it now, or nil. The script cannot check that: on a
// Cluster the target is in another slot, and scripts do not know topic rules. The final error means that the check itself failed.
func (d *DeadLetters) stay(ctx context.Context, path string, letters []*broker.Message) ([]error, error) {
	if !isTransfer(path) {
		return d.notForwarded(ctx, path, letters)
	}
	why := make([]error, len(letters))
	status := map[string]broker.QueueStatus{}
	for i, m := range letters {
		if m.Dead == nil || m.Dead.Target == "" {
			continue
		}
		why[i] = d.takes(ctx, path, m, status)
		if model.Unanswered(why[i]) {
			return nil, why[i]
		}
	}
	return why, ctx.Err()
}

// takes returns an error if the target queue of a transfer dead letter would reject it now. status caches queue statuses.
func (d *DeadLetters) takes(ctx context.Context, where string, m *broker.Message, status map[string]broker.QueueStatus) error {
	target := m.Dead.Target
	e, err := d.dir.QueueEntry(ctx, target)
	if err != nil {
		return err
	}
	s, known := status[target]
	if !known {
		if s, err = catalog.ReadStatus(ctx, d.conn.Redis(), d.conn.Keys().Prefix(target)).Required(); err != nil {
			return d.conn.Fault("ask queue "+target, err)
		}
		status[target] = s
	}
	if !s.CanSend() {
		return broker.ErrQueueDisabled.With("dead letter %d of %s stays where it is, since queue %q is %s", m.SequenceNumber, where, target, s).WithHint(": turn it on with parley queue enable")
	}
	return d.wants(ctx, where, m, &e.Settings)
}

// wants returns an error if no receiver could get the dead letter from the queue or topic to.
func (d *DeadLetters) wants(ctx context.Context, where string, m *broker.Message, to *broker.QueueSettings) error {
	target := to.Name
	if to.RequiresSession && m.SessionID == "" {
		return noSession(where, m.SequenceNumber, target)
	}
	if to.Topic == nil {
		return nil
	}
	m, err := d.forRules(ctx, where, m, target)
	if err != nil {
		return err
	}
	if wanted, err := d.topics.Wants(ctx, target, m); err != nil || wanted {
		return err
	}
	return broker.ErrNoSubscription.With("dead letter %d of %s stays where it is, since no subscription of topic %q wants it now", m.SequenceNumber, where, target).WithHint(": parley rule test tells why, and unrouted of a topic names one that gets the rest")
}
