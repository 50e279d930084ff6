package send

import (
	"context"
	"maps"

	"parley/broker"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
)

// sendToTopic atomically stores messages in a topic's subscriptions. It stores them at the topic first, also atomically, if they are scheduled, may be duplicates, must wait while the topic is
// off, or make too many copies for one call.
func (ss *Senders) sendToTopic(ctx context.Context, settings *broker.QueueSettings, job *sendJob, msgs []broker.Outgoing, out []broker.Receipt) ([]broker.Receipt, error) {
	topic := settings.Name
	clock, err := ss.topics.Now(ctx, topic)
	if err != nil {
		return nil, err
	}
	later, now := 0, make([]publish.Message, len(msgs))
	for i := range msgs {
		m := &now[i] // copy it: the caller may modify its own after it stops waiting
		m.Outgoing, m.Unnamed, m.UID = msgs[i], msgs[i].MessageID == "", record.NewUID()
		m.MessageID, m.Properties, m.PropertyTypes = out[i].MessageID, maps.Clone(m.Properties), maps.Clone(m.PropertyTypes)
		if i < len(job.bodies) {
			m.Stored = job.bodies[i]
		}
		if m.Delay > 0 || m.At.After(clock) {
			later++
		}
	}
	if later == 0 && !settings.DetectDuplicates && job.key == nil && !job.whileOff {
		b, err := ss.topics.Accept(ctx, topic, clock, now)
		if err != nil {
			return nil, err
		}
		if !b.NeedsNumber && b.Copies <= publish.MaxCopies && b.Bytes <= publish.MaxCopyBytes {
			job.shareOut(&b)
			return ss.store(ctx, topic, job, out)
		}
	}
	r, err := ss.store(ctx, topic, job, out)
	if err == nil && later < len(msgs) {
		if _, err := ss.topics.Waiting(ctx, topic); err != nil { // they are stored, and maintenance will finish the fan-out
			ss.conn.Log("what waits at a topic is not shared out yet", "topic", topic, "error", err)
		}
	}
	return r, err
}

// shareOut makes j a job whose messages are fanned out to the subscriptions at once.
func (j *sendJob) shareOut(b *publish.Batch) {
	j.share, j.copies, j.bytes, j.args = true, b.Copies, max(j.bytes, b.Bytes), make([]any, 6*len(b.Messages))
	for i, m := range b.Messages {
		j.args[6*i] = m
	}
}

// shared returns the messages of a fan-out flight.
func (f *flight) shared() []*publish.Message {
	var msgs []*publish.Message
	for _, j := range f.jobs {
		for i := 0; i < len(j.args); i += 6 {
			msgs = append(msgs, j.args[i].(*publish.Message))
		}
	}
	return msgs
}
