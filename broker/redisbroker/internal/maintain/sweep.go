package maintain

import (
	"context"
	"errors"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/server"
)

// Sweeper finds the queues that have work, without opening a reader on any.
type Sweeper struct {
	conn *conn.Client

	away awayNodes
}

// NewSweeper returns a Sweeper that considers all nodes reachable.
func NewSweeper(conn *conn.Client) *Sweeper {
	return &Sweeper{conn: conn}
}

// awayFor is how long a sweep skips a node of a Cluster that did not answer.
const awayFor = 5 * time.Second

// awayNodes are the nodes that did not answer a sweep.
type awayNodes struct {
	mu    sync.Mutex // guards until and why
	until map[string]time.Time
	why   map[string]error
}

// Sweep checks queues in a few round trips, without opening readers. It returns those with work, marks those with nothing
// deliverable as asleep, and skips those that are off. If a queue does not exist, it returns its findings and an error that wraps
// broker.ErrUnknownEntity.
func (s *Sweeper) Sweep(ctx context.Context, queues []string) ([]string, error) {
	prefixes := make([]string, len(queues))
	for i, q := range queues {
		prefixes[i], _ = s.conn.Keys().PathPrefix(q)
	}
	var mu sync.Mutex // guards work and err
	var work []string
	var err error
	var nodes sync.WaitGroup
	for node, part := range s.conn.ByNode(ctx, prefixes) {
		nodes.Go(func() {
			w, nerr := s.sweepNode(ctx, node, part)
			mu.Lock()
			defer mu.Unlock()
			work, err = append(work, w...), errors.Join(err, nerr)
		})
	}
	nodes.Wait()
	return work, err
}

// sweepNode sweeps the queues of one node. A node that did not answer is skipped for awayFor.
func (s *Sweeper) sweepNode(ctx context.Context, node string, prefixes []string) (work []string, err error) {
	var answers []conn.AnswerOf
	if s.conn.Clustered() {
		if err := s.away.reason(node); err != nil {
			return nil, err
		}
		answers = s.conn.CallManyWithin(ctx, server.LookTimeout, "sweep", prefixes, s.conn.Now())
	} else {
		answers = s.conn.CallMany(ctx, "sweep", prefixes, s.conn.Now())
	}
	var failed error // the last error recorded: a dead server gives one error, not a thousand
	for i, a := range answers {
		switch {
		case a.Err != nil: // this queue or its node failed; continue with the others
			if ferr := s.conn.Fault("sweep", a.Err); failed == nil || ferr.Error() != failed.Error() {
				failed = ferr
				err = errors.Join(err, ferr)
			}
			if server.Infrastructure(a.Err) && !server.Migrating(a.Err) {
				s.away.note(node, s.conn.Fault("sweep", a.Err))
			}
		case a.Value == "NOENT":
			err = errors.Join(err, broker.ErrUnknownEntity.With("queue %q is gone from Redis", s.conn.Keys().QueueOf(prefixes[i])))
		case a.Value == "WORK":
			work = append(work, s.conn.Keys().PathOf(prefixes[i]))
		}
	}
	return work, err
}

// reason returns why a node is being skipped, or nil.
func (a *awayNodes) reason(node string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Now().After(a.until[node]) {
		return nil
	}
	return a.why[node]
}

func (a *awayNodes) note(node string, why error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.until == nil {
		a.until, a.why = map[string]time.Time{}, map[string]error{}
	}
	a.until[node], a.why[node] = time.Now().Add(awayFor), why
}
