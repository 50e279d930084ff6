package effect

import (
	"context"

	"parley/broker"
	"parley/internal/model"
)

var errDeferJob = broker.ErrNotForJobs.With("a job cannot be deferred, because nothing would deliver it again; retry it after a delay instead")

// checkJobStart rejects message options that do not suit the queue: a job never expires and is its own session, and only a job can be debounced.
func checkJobStart(m *broker.Outgoing, q *broker.QueueSettings) error {
	switch jobs := q.Jobs.On(); {
	case jobs && m.TTL != 0:
		return broker.ErrNotForJobs.With("a job of queue %q cannot have a time to live; cancel it when it is no longer wanted", q.Name)
	case jobs && m.SessionID != "" && m.SessionID != m.MessageID:
		return broker.ErrNotForJobs.With("a job of queue %q cannot have a session id, because each job is a session of its own; leave it out", q.Name)
	case m.Priority < 0 || m.Priority > 10:
		return broker.ErrInvalid.With("a priority of %d; use 1 (last) to 10 (first)", m.Priority)
	case m.Priority != 0 && !jobs:
		return broker.ErrNotJobQueue.With("only a job can have a priority, and %q has no jobs; leave it out, or give the queue the setting jobs: {}", q.Name)
	case m.Debounce == 0:
		return nil
	case !jobs:
		return broker.ErrNotJobQueue.With("only a job can be debounced, and %q has no jobs; give it the setting jobs: {}", q.Name)
	case m.Debounce < 0 || m.Debounce > model.MaxLifetime:
		return broker.ErrInvalid.With("a debounce period of %v; use a positive duration such as 30s", m.Debounce)
	case m.MessageID == "":
		return broker.ErrInvalid.With("a debounced job needs an id, which tells the starts that replace each other")
	case m.Delay != 0 || !m.At.IsZero():
		return broker.ErrInvalid.With("a debounced job is delayed by its period; leave out the delay or the scheduled time")
	case q.DetectDuplicates:
		return broker.ErrNotForJobs.With("queue %q has requires_duplicate_detection, which would drop each repeated id instead of debouncing it", q.Name)
	}
	return nil
}

// CheckResult rejects the result of a job that queue cannot store. unit is nil if only a lock token is known.
func (en *Encoder) CheckResult(ctx context.Context, queue string, unit *model.Unit, result []byte) error {
	if broker.ParsePath(queue).Sub != broker.SubNone {
		return broker.ErrNotJobQueue.With("a dead letter has no result; retry its job instead")
	}
	e, err := en.dir.QueueEntry(ctx, queue)
	switch {
	case err != nil:
		return err
	case unit != nil && !unit.Messages[0].IsJob() || unit == nil && !e.Settings.Jobs.On():
		return broker.ErrNotJobQueue.With("only a job has a result; give queue %q the setting jobs: {}", queue)
	case len(result) > e.Settings.MaxMessageSize:
		return broker.ErrJobDataSize.With("the result has %d bytes, and queue %q takes %d; return a reference to the data, or raise its max_message_size",
			len(result), queue, e.Settings.MaxMessageSize)
	}
	return nil
}

func encodeResult(unit *model.Unit, e *model.Effect) []any {
	uid := ""
	if unit != nil && len(unit.Messages) > 0 {
		uid = unit.Messages[0].JobUID
	}
	return []any{"J", uid, e.Value}
}

// typeMark begins the uid of a job-result effect (J) that holds the preceding result's type. No job has such a uid.
const typeMark = ":"

// markText adds an effect that marks a result as text. It must follow result, the effect that encodeResult returned for unit number u.
func (c *List) markText(u int, result []any) {
	c.add(u, "J", typeMark+result[1].(string), "text")
}
