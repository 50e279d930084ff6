package send

import (
	"context"
	"maps"

	"parley/broker"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// sendToTopic atomically stores messages in a topic's subscriptions. It stores them at the topic first, also atomically, if they are scheduled, if a
// rule reads their numbers, or if they make too many copies for one call.
func (ss *Senders) sendToTopic(ctx context.Context, topic string, job *sendJob, msgs []broker.Outgoing, out []model.Receipt) ([]model.Receipt, error) {
	clock, err := ss.topics.Now(ctx, topic)
	if err != nil {
		return nil, err
	}
	job.timed = true // append's fast path knows no bound
	later, now := 0, make([]publish.Message, len(msgs))
	for i := range msgs {
		m := &now[i] // copy it: the caller may modify its own after it stops waiting
		m.Outgoing, m.Unnamed, m.UID = msgs[i], msgs[i].MessageID == "", record.NewUID()
		m.MessageID, m.Properties, m.PropertyTypes = out[i].MessageID, maps.Clone(m.Properties), maps.Clone(m.PropertyTypes)
		if job.key != nil {
			m.UID, m.Delivery = job.key.uid(i), job.key.delivery
		}
		if i < len(job.bodies) {
			m.Stored = job.bodies[i]
		}
		if m.Delay > 0 || m.At.After(clock) {
			later++
		}
	}
	if later == 0 {
		b, err := ss.topics.Accept(ctx, topic, clock, now)
		if err != nil {
			return nil, err
		}
		if !b.NeedsNumber && b.Copies <= publish.MaxCopies && b.Bytes <= publish.MaxCopyBytes {
			job.shared, job.copies, job.bytes = b.Messages, b.Copies, max(job.bytes, b.Bytes)
		}
	}
	r, err := ss.store(ctx, topic, job, out)
	if err == nil && later < len(msgs) && (job.shared == nil || job.foundFull) {
		if _, err := ss.topics.Waiting(ctx, topic); err != nil { // they are stored, and maintenance will finish the fan-out
			ss.conn.Log("what waits at a topic is not shared out yet", "topic", topic, "error", err)
		}
	}
	return r, err
}

// publish fans out the messages of a call at once, and returns the script's answer. It returns none if they are to wait at the topic instead: behind
// others, or for room or an active topic if their sender does not retry.
func (s *sender) publish(ctx context.Context, f *flight) ([]string, error) {
	var msgs []*publish.Message
	for _, j := range f.jobs {
		msgs = append(msgs, j.shared...)
	}
	a, err := s.senders.topics.Send(ctx, &f.maybe, s.queue, f.count, msgs, appendKeys(nil, f.jobs))
	if err != nil {
		return nil, err
	}
	f.foundFull = a[0] == "FULL"
	if a[0] == "BEHIND" || f.jobs[0].whileOff && (f.foundFull || a[0] == "OFF") {
		return nil, nil
	}
	return a, nil
}
