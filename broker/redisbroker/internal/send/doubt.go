package send

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/internal/model"
)

// doubt identifies one message of a sendJob whose outcome is unknown.
type doubt struct {
	job   *sendJob
	index int
}

// unknown returns the error for a call with an unknown outcome, listing its message ids. why is the cause.
func (s *sender) unknown(ids []string, why error) error {
	e := broker.ErrUnknownStored.With("queue %q, ids %s; resending these ids is safe from the same running client, or if the queue has requires_duplicate_detection and "+
		"you chose the ids; otherwise a new command may store them twice",
		s.queue, strings.Join(ids, ", ")).WithHint(", so check with parley peek first")
	if why == nil {
		return e
	}
	return fmt.Errorf("%w: %w", e, why)
}

// unconfirmed remembers the tries of a call that the replicas have not confirmed.
type unconfirmed struct {
	mayBeLost bool // a master may have accepted one
}

func (u *unconfirmed) noteUnconfirmed(reply any) {
	r := conn.ToStrings(reply)
	u.mayBeLost = u.mayBeLost || len(r) == 0 || r[0] == "OK" || r[0] == "SAME"
}

// lostInFailover replaces the rejection of a repeat, which would tell the caller that its messages have had no effect.
func (s *sender) lostInFailover(ids []string, rejection error) error {
	return broker.ErrUnknownStored.With("queue %q, ids %s: a failover may have lost them after a handler had run them, so check their effects before you resend. "+
		"Their repeat was rejected: %v", s.queue, strings.Join(ids, ", "), rejection)
}

// recall finds job's messages whose outcome was unknown in an earlier call, waits for that outcome, and fills in the receipts of
// those that were stored. It leaves the others in job and returns their indexes, or nil if no message was in doubt.
func (s *sender) recall(ctx context.Context, job *sendJob, out []model.Receipt) (rest []int, err error) {
	found := s.found(job.ids)
	if len(found) == 0 || job.key != nil || job.signal != nil { // the server recognises a key itself, and signals share their id
		return nil, nil
	}

	timeout := time.After(sendTimeout)
	for _, d := range found {
		select {
		case <-d.job.known:
		case <-timeout:
			return nil, s.unknown(job.ids, nil)
		case <-ctx.Done():
			return nil, s.unknown(job.ids, ctx.Err())
		}
	}
	rest = make([]int, 0, len(job.ids))
	args, ids, shared := job.args, job.ids, job.shared
	job.args, job.ids, job.shared, job.n = nil, nil, nil, 0
	for i := range ids {
		if d, ok := found[i]; ok && d.job.stored {
			d.job.write(d.index, &out[i])
			continue
		}
		rest = append(rest, i)
		job.args, job.ids, job.n = append(job.args, args[6*i:6*i+6]...), append(job.ids, ids[i]), job.n+1
		if shared != nil {
			job.shared = append(job.shared, shared[i])
		}
	}
	return rest, nil
}

// found returns the doubts about the messages with these ids, by index.
func (s *sender) found(ids []string) map[int]doubt {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.doubts) == 0 { // nearly always
		return nil
	}
	found := map[int]doubt{}
	for i, id := range ids {
		if d, ok := s.doubts[id]; ok {
			found[i] = d
		}
	}
	return found
}

// forget clears the doubts about messages whose outcome was just reported. Sending their ids again then makes new messages.
func (s *sender) forget(out []model.Receipt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range out {
		delete(s.doubts, out[i].MessageID)
	}
}

// doubt records that job's caller is being told that its outcome is unknown.
func (s *sender) doubt(job *sendJob) {
	if job.key != nil || job.signal != nil { // see recall
		return
	}
	if job.known == nil {
		job.known = make(chan struct{})
	}
	for i, id := range job.ids {
		s.doubts[id] = doubt{job, i}
		s.doubtful = append(s.doubtful, id)
	}
	if n := len(s.doubtful) - maxDoubts; n > 0 {
		for _, id := range s.doubtful[:n] {
			delete(s.doubts, id)
		}
		s.doubtful = slices.Clone(s.doubtful[n:])
	}
}
