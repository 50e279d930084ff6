package send

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
)

// doubt is one message of a job.
type doubt struct {
	job   *sendJob
	index int
}

// unknown is the error of a call of which nobody knows whether it was done, with the ids of its messages; why says what became of it.
func (s *sender) unknown(ids []string, why error) error {
	e := broker.ErrUnknownStored.With("queue %q, ids %s; resending these ids is safe from the same running client, or if the queue has requires_duplicate_detection and "+
		"you chose the ids; otherwise a new command may store them twice",
		s.queue, strings.Join(ids, ", ")).WithHint(", so check with parley peek first")
	if why == nil {
		return e
	}
	return fmt.Errorf("%w: %w", e, why)
}

// recall finds the messages of job that are in doubt from an earlier call, waits for their fate, and gives the numbers of those that
// are stored. It leaves the others in job and returns which they are; nil when nothing was in doubt.
func (s *sender) recall(ctx context.Context, job *sendJob, out []broker.Receipt) (rest []int, err error) {
	found := s.found(job.ids)
	if len(found) == 0 || job.key != nil || job.signal != nil { // the server recognises a key itself, and signals share their id
		return nil, nil
	}
	wait := time.NewTimer(sendTimeout)
	defer wait.Stop()
	for _, d := range found {
		select {
		case <-d.job.known:
		case <-wait.C:
			return nil, s.unknown(job.ids, nil)
		case <-ctx.Done():
			return nil, s.unknown(job.ids, ctx.Err())
		}
	}
	rest = make([]int, 0, len(job.ids))
	args, ids := job.args, job.ids
	job.args, job.ids, job.n = nil, nil, 0
	for i := range ids {
		if d, ok := found[i]; ok && d.job.stored {
			d.job.write(d.index, &out[i])
			continue
		}
		rest = append(rest, i)
		job.args, job.ids, job.n = append(job.args, args[6*i:6*i+6]...), append(job.ids, ids[i]), job.n+1
	}
	return rest, nil
}

// found returns the doubts about messages with these ids, by their place.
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

// forget ends the doubt about messages whose caller has been told now: the same ids again are new messages.
func (s *sender) forget(out []broker.Receipt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range out {
		delete(s.doubts, out[i].MessageID)
	}
}

// doubt notes that the caller of job is told that its fate is unknown.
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
