package send

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/model/origin"
	"parley/internal/system/sleep"
)

// sender batches one client's sends to one queue: while a call is in flight, later sends accumulate and go out together (group
// commit). Calls are sequential and numbered, so the server can detect a retry. One goroutine makes them, so a caller returns as
// soon as its own messages are stored or its context ends.
//
// An unanswered call is retried unchanged, before any newer one, until the server reports its outcome.
type sender struct {
	senders *Senders
	queue   string
	key     string
	mu      sync.Mutex // guards the fields up to doubtful, and the jobs
	pending []*sendJob
	busy    bool // the goroutine runs
	// doubts are the messages whose callers were told that their outcome is unknown, by id. doubtful lists their ids, oldest first.
	doubts   map[string]doubt
	doubtful []string
	counter  int64         // of the next call; only the goroutine touches it
	more     chan struct{} // capacity 1: a job may be pending
	works    *works
}

// sendJob is one Send call.
type sendJob struct {
	args     []any              // six per message, the append script's form with times (flag t)
	timed    bool               // a message has times or a compressed body, so append's fast path, which counts stored sizes, cannot be used
	bodies   []record.Body      // as they are stored; only for a topic with compression
	shared   []*publish.Message // the messages, if they are to be fanned out to a topic's subscriptions at once
	copies   int
	key      *idempotency      // nil: none
	replay   string            // the record of the key, if the server knew it
	whileOff bool              // store it even if the queue is off
	owner    string            // of the jobs that it starts on a job queue
	origin   origin.Properties // of the message that it copies
	signal   *broker.JobSignal // its last message is a signal with this name and key
	alone    bool              // no other job may join its call
	joined   bool              // it shared its call with other jobs
	ids      []string
	n        int
	bytes    int
	props    int           // size of the senders' own properties
	done     chan struct{} // closed when the result for the caller is ready
	answer
	err   error
	taken bool // it is, or was, in a call
	told  bool // done is closed
	// known is closed once it is known whether the messages are stored. It is nil unless a caller got an unknown outcome.
	known     chan struct{}
	stored    bool
	foundFull bool // see flight
}

const (
	maxDoubts = 1 << 16
	// repeatFor is how long a call without an answer is repeated: the server forgets a client's counter after an hour.
	repeatFor = 50 * time.Minute
)

// Sender returns the sender of a queue, and makes it for the first send.
func (ss *Senders) Sender(queue string) *sender {
	ss.sendMu.Lock()
	defer ss.sendMu.Unlock()
	s := ss.queues[queue]
	if s == nil {
		s = &sender{
			senders: ss, queue: queue, key: ss.conn.Keys().Prefix(queue) + "meta", counter: 1, doubts: map[string]doubt{},
			more: make(chan struct{}, 1), works: newWorks(),
		}
		ss.queues[queue] = s
	}
	return s
}

// Waiting is how many sends wait for the next call.
func (s *sender) Waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending)
}

// number writes a stored job's sequence numbers to its receipts. rest are its indexes in out; nil means all.
func (j *sendJob) number(out []model.Receipt, rest []int) {
	for i := range j.n {
		k := i
		if rest != nil {
			k = rest[i]
		}
		j.write(i, &out[k])
	}
}

// submit queues the job, and starts the goroutine unless it runs.
func (s *sender) submit(job *sendJob) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = append(s.pending, job)
	if !s.busy {
		s.busy = true
		s.senders.sends.Go(s.serve)
		return
	}
	sleep.Wake(s.more)
}

// await waits for the job, no longer than ctx.
func (s *sender) await(ctx context.Context, job *sendJob) error {
	select {
	case <-job.done:
		return job.err
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case job.told:
		return job.err
	case !job.taken:
		s.pending = slices.DeleteFunc(s.pending, func(j *sendJob) bool { return j == job })
		return fmt.Errorf("send to queue %q: nothing is stored: %w", s.queue, ctx.Err())
	}
	s.doubt(job)
	return s.unknown(job.ids, ctx.Err())
}

// flight is one call for several jobs.
type flight struct {
	jobs  []*sendJob
	since time.Time
	maybe bool  // an earlier try may have been executed
	count int64 // call counter, by which the server detects a retry

	foundFull bool // a subscription had no room for all of its messages together
	unconfirmed
}

// run makes calls until nothing is pending.
func (s *sender) run() {
	var open *flight
	var p server.Pauses
	for {
		if open == nil {
			if open = s.next(); open == nil {
				return
			}
			p = server.Pauses{}
		}
		a, err := s.call(open)
		waiting := s.Waiting()
		if s.finish(open, a, err) {
			if errors.Is(err, conn.ErrFenced) { // otherwise each further call would make its callers wait again
				s.reject(err)
			}
			if err == nil {
				s.gather(len(open.jobs), waiting, time.Since(open.since))
			}
			open = nil
			continue
		}
		s.reject(broker.ErrUnreachable.With("send to queue %q: nothing is stored, since an earlier send has no answer yet", s.queue))
		if time.Since(open.since) > repeatFor || !p.Wait(s.senders.conn.Life()) {
			s.finish(open, answer{}, broker.ErrUnreachable)
			open = nil
		}
	}
}

// next makes the call of the next batch of pending jobs; nil when there are none.
func (s *sender) next() *flight {
	s.mu.Lock()
	defer s.mu.Unlock()
	jobs := s.cut()
	if len(jobs) == 0 {
		return nil
	}
	for _, j := range jobs {
		j.taken, j.joined = true, len(jobs) > 1
	}
	f := &flight{jobs: jobs, since: time.Now(), count: s.counter}
	s.counter++
	return f
}

// arguments are those of the script append. Most messages have no times: then a call is half as long.
func (s *sender) arguments(f *flight) []any {
	n, props, each, flag := 0, 0, 3, flags(f.jobs)
	for _, j := range f.jobs {
		n += j.n
		props += j.props
	}
	if flag != "" {
		each = 6
	}
	args := make([]any, 0, 6+each*n)
	args = append(args, s.senders.conn.Now(), s.senders.conn.Producer(), f.count, n, props, flag)
	for _, j := range f.jobs {
		for i := 0; i < len(j.args); i += 6 {
			args = append(args, j.args[i:i+each]...)
		}
	}
	return appendKeys(args, f.jobs)
}

// joins reports whether j may be in one call with first.
func (j *sendJob) joins(first *sendJob) bool {
	return (j.shared == nil) == (first.shared == nil) && j.whileOff == first.whileOff && !j.alone && !first.alone
}

// cut takes the next batch off the pending jobs.
func (s *sender) cut() []*sendJob {
	n, bytes, copies, i := 0, 0, 0, 0
	for ; i < len(s.pending); i++ {
		j := s.pending[i]
		if i > 0 && (n+j.n > maxBatch || bytes+j.bytes > maxBatchBytes || copies+j.copies > publish.MaxCopies || !j.joins(s.pending[0])) {
			break
		}
		n, bytes, copies = n+j.n, bytes+j.bytes, copies+j.copies
	}
	jobs := s.pending[:i:i]
	s.pending = s.pending[i:]
	if len(s.pending) == 0 {
		s.pending = nil // its array would keep the bodies of a burst alive
	}
	return jobs
}

// finish reports a call's outcome to its callers, and returns whether that outcome is known.
func (s *sender) finish(f *flight, a answer, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	unknown := errors.Is(err, conn.ErrNoAnswer)
	replays, place := a.replays, 0
	for _, j := range f.jobs {
		if unknown {
			if !j.told {
				s.doubt(j)
				j.tell(s.unknown(j.ids, err))
			}
			continue
		}
		j.answer, a = a.cut(j.n)
		j.stored, j.replay, j.foundFull = err == nil, replays[place], f.foundFull
		place += j.n
		switch {
		case j.told:
		case err != nil && f.mayBeLost:
			j.tell(s.lostInFailover(j.ids, err))
		default:
			j.tell(err)
		}
		if j.known != nil {
			close(j.known)
		}
	}
	return !unknown
}

func (j *sendJob) tell(err error) {
	j.err, j.told = err, true
	close(j.done)
}

// reject fails the pending sends, of which nothing has gone out.
func (s *sender) reject(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.pending {
		j.tell(err)
	}
	s.pending = nil
}

// call calls the append script, with a few retries. After a lost reply it reuses the counter, so the script returns the same numbers.
func (s *sender) call(f *flight) (answer, error) {
	ctx, cancel := context.WithTimeout(s.senders.conn.Life(), sendTimeout)
	defer cancel()
	sctx, sure := s.senders.replicas.Accepting(ctx, s.queue)
	r, err := s.ask(conn.OnUnconfirmed(sctx, f.noteUnconfirmed), f)
	if err != nil {
		if model.Unanswered(err) { // a rejection by the server already has a complete message
			err = fmt.Errorf("send to queue %q: %w", s.queue, err)
		}
		return answer{}, err
	}
	switch r[0] {
	case "OK", "SAME":
		if !sure.Met() {
			return answer{}, sure.Missing(s.queue)
		}
		if len(r) > 2 {
			s.forwardBacklog(ctx)
		}
		return parseAnswer(r[1])
	case "OFF":
		return answer{}, broker.ErrQueueDisabled.With("nothing can be sent to %q, which is %s", s.queue, r[1]).WithHint(": parley queue show tells why, parley queue enable turns it on")
	case "FULL":
		return answer{}, broker.ErrQuota.With("nothing is stored: queue %s, and this has %s: receive or purge some of it, or of its dead letters, or raise its max_size", record.Unescape(r[1]), r[2])
	case "OUTGROWN":
		return answer{}, broker.ErrQuota.With("nothing is stored: plugin %s has more than its share of Redis and still grows: raise maxmemory, or remove some of what it keeps", s.queue).
			WithHint(", which parley queue memory shows")
	case "REJECTED":
		return answer{}, signalRejection(r[1], s.queue, f.jobs[0].ids[0])
	case "NOENT":
		return answer{}, broker.ErrUnknownEntity.With("queue %q is gone from Redis: apply its definition again", s.queue)
	default:
		return answer{}, fmt.Errorf("send to queue %q: the server answered %q", s.queue, r[0])
	}
}

// ask makes the call and returns what the script says.
func (s *sender) ask(ctx context.Context, f *flight) ([]string, error) {
	if f.jobs[0].shared != nil {
		if a, err := s.publish(ctx, f); a != nil || err != nil {
			return a, err
		}
	}
	v, err := s.senders.conn.Known(ctx, &f.maybe, "append", s.key, s.arguments(f))
	return conn.ToStrings(v), err
}
