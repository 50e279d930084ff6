package jobs

import (
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/system/sleep"
)

const (
	// pollInterval covers lost notifications, and the changes that only the queue's locks show, such as the start of a backoff.
	pollInterval = time.Second
	// publishFor is how long after a poll the scripts keep publishing changes. Without waiters they publish nothing.
	publishFor = 10 * pollInterval
	// jobsPerCall is what the budget of job_poll allows.
	jobsPerCall = record.BudgetEntries / 4
)

// poller checks all watched jobs of a queue together, so that a waiter reads its own job only when that may have changed.
type poller struct {
	conn *conn.Client

	mu     sync.Mutex                 // guards queues, and the stamp of each watch
	queues map[string]map[*watch]bool // by key prefix; each has a goroutine
}

// watch is one waiter's job.
type watch struct {
	poller *poller
	uid    string
	stamp  string        // at the last poll; "" if the waiter may know another state
	stale  chan struct{} // capacity 1: the waiter must read the job
}

func (p *poller) watch(prefix, uid string) (w *watch, stop func()) {
	w = &watch{poller: p, uid: uid, stale: make(chan struct{}, 1)}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queues[prefix] == nil {
		p.queues[prefix] = map[*watch]bool{}
		go p.run(prefix)
	}
	p.queues[prefix][w] = true
	return w, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.queues[prefix], w)
	}
}

// doubt makes the next poll wake the waiter in any case. Call it after a read that failed or that no poll asked for, since the job may
// return to the state of its last stamp.
func (w *watch) doubt() {
	w.poller.mu.Lock()
	defer w.poller.mu.Unlock()
	w.stamp = ""
}

func (p *poller) run(prefix string) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for range tick.C {
		watches := p.watchesOf(prefix)
		if len(watches) == 0 {
			return
		}
		for len(watches) > 0 {
			watches = watches[p.pollSome(prefix, watches):]
		}
	}
}

// watchesOf forgets a queue that has none.
func (p *poller) watchesOf(prefix string) []*watch {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queues[prefix]) == 0 {
		delete(p.queues, prefix)
	}
	return slices.Collect(maps.Keys(p.queues[prefix]))
}

// pollSome polls the leading watches, and returns how many.
func (p *poller) pollSome(prefix string, watches []*watch) int {
	args := []any{p.conn.Now(), publishFor.Milliseconds()}
	for _, w := range watches[:min(len(watches), jobsPerCall)] {
		args = append(args, w.uid)
	}
	stamps, err := p.conn.RepeatStrings(p.conn.Life(), "job_poll", prefix+"meta", args...)
	if err != nil || len(stamps) == 0 { // each waiter meets the error itself
		stamps = make([]string, len(watches))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, stamp := range stamps {
		if w := watches[i]; stamp == "" || stamp != w.stamp {
			w.stamp = stamp
			sleep.Wake(w.stale)
		}
	}
	return len(stamps)
}
