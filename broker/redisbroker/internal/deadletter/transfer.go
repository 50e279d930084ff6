package deadletter

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
)

// isTransfer reports whether path is that of a transfer dead-letter queue. What is there has numbers of its own, and goes to queues of its own.
func isTransfer(path string) bool { return broker.ParsePath(path).Sub == broker.SubTransfer }

// resend sends the transfer dead letter seq of queue to the queue that did not take it. tell is as for resubmit.
func (d *DeadLetters) resend(ctx context.Context, queue string, seq int64, tell string) (broker.Receipt, error) {
	where := broker.FormatTransferDeadLetterPath(queue)
	m, err := d.find(ctx, where, seq)
	if err != nil {
		return broker.Receipt{}, err
	}
	stay, err := d.stay(ctx, where, []*broker.Message{m})
	if err == nil {
		err = stay[0]
	}
	if err != nil {
		return broker.Receipt{}, err
	}
	a, err := d.conn.RepeatStrings(ctx, "resend", d.conn.Keys().Prefix(queue)+"meta", d.conn.Now(), d.conn.Direct(), seq, tell,
		record.Escape(d.conn.Actor(ctx)))
	if err != nil {
		return broker.Receipt{}, err
	}
	return outcome(where, m, a)
}

// unsent is what refusal is for a transfer dead letter.
func unsent(queue string, seq int64, _ string, a []string) (int64, error) {
	where := broker.FormatTransferDeadLetterPath(queue)
	if a[0] == "DONE" {
		return record.Int(a[1]), broker.ErrResubmitted.With("dead letter %d of %s was sent again already", seq, where)
	}
	return 0, stays(where, seq, a)
}

// stay says of each of some dead letters why the other queue that it is for would not take it now, or nil. On a
// Cluster the script cannot ask, and no script knows the rules of a topic. The error says that nobody could be asked.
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
		if ctx.Err() != nil || broker.Unanswered(why[i]) {
			return nil, why[i]
		}
	}
	return why, nil
}

// takes refuses what the queue of a transfer dead letter would not take now. status has what is known of queues.
func (d *DeadLetters) takes(ctx context.Context, where string, m *broker.Message, status map[string]broker.QueueStatus) error {
	target := m.Dead.Target
	e, err := d.dir.QueueEntry(ctx, target)
	if err != nil {
		return err
	}
	s, known := status[target]
	if !known {
		var err error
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

// wants refuses a dead letter that nobody could receive from the queue or topic to.
func (d *DeadLetters) wants(ctx context.Context, where string, m *broker.Message, to *broker.QueueSettings) error {
	target := to.Name
	if to.RequiresSession && m.SessionID == "" {
		return noSession(where, m.SequenceNumber, target)
	}
	if to.Topic == nil {
		return nil
	}
	if wanted, err := d.topics.Wants(ctx, target, m); err != nil || wanted {
		return err
	}
	return broker.ErrNoSubscription.With("dead letter %d of %s stays where it is, since no subscription of topic %q wants it now", m.SequenceNumber, where, target).WithHint(": parley rule test tells why, and unrouted of a topic names one that gets the rest")
}
