package hostcmd

import (
	"time"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model/pending"
)

const (
	// stuckAfter is how long the clock waits for a worker, or for work that is due. It waits only once for each cause.
	stuckAfter = 5 * time.Second
	// unreadAfter replaces it for a queue without jobs that has never had a consumer, and probably only collects messages.
	unreadAfter = 250 * time.Millisecond
)

// idleness decides whether the clock may jump. Workers outside this process show only in the state of their queues.
type idleness struct {
	isExact     bool            // for a test: stop at expiries too, and never go on without a plugin or a worker of the test
	hasPlugin   map[string]bool // by path
	hasWorker   map[string]bool
	hasConsumer map[string]bool
	backlogs    map[string]stall
}

// stall is a backlog that has not shrunk.
type stall struct {
	size  int64
	since time.Time // by the machine's clock
}

func newIdleness(f *config.File, isExact bool) *idleness {
	idle := &idleness{isExact: isExact, hasPlugin: map[string]bool{}, hasConsumer: map[string]bool{}, backlogs: map[string]stall{}}
	for i := range f.Plugins {
		path := broker.ParsePath(f.Plugins[i].Queue).String()
		idle.hasPlugin[path], idle.hasConsumer[path] = true, true
	}
	for i := range f.Queues {
		if f.Queues[i].Jobs != nil {
			idle.hasConsumer[f.Queues[i].Name] = true
		}
	}
	return idle
}

// expectWorkers names the queues of a test's workers, which may not have polled yet.
func (idle *idleness) expectWorkers(queues []string) {
	idle.hasWorker = map[string]bool{}
	for _, queue := range queues {
		idle.hasWorker[broker.ParsePath(queue).String()] = true
	}
}

// check returns what the clock has to wait for, or "".
func (idle *idleness) check(work []pending.Work, now time.Time) (waitsFor string, needsMaintenance bool) {
	for _, w := range work {
		if w.IsPolled || w.Locked > 0 {
			idle.hasConsumer[w.Path] = true
			delete(idle.backlogs, w.Path)
		}
		patience := unreadAfter
		switch {
		case idle.isExact && idle.hasPlugin[w.Path], idle.hasWorker[w.Path]:
			patience = maxAhead
		case idle.hasConsumer[w.Path]:
			patience = stuckAfter
		}
		if idle.isWorthWaiting(w.Path, w.Deliverable, patience) {
			waitsFor = "nothing receives the messages of queue " + w.Path
		}
		if idle.isWorthWaiting("transmissions\x00"+w.Path, w.Transmitting, stuckAfter) {
			waitsFor, needsMaintenance = "queue "+w.Path+" is still transmitting", true
		}
		if idle.isWorthWaiting("rearming\x00"+w.Path, w.Rearming, stuckAfter) {
			waitsFor = "a schedule of queue " + w.Path + " has no next run"
		}
		if w.Locked > 0 {
			waitsFor = "a handler or step on queue " + w.Path + " is still running"
		}
	}
	if next := idle.nextStop(work, now); !next.IsZero() && !next.After(now) {
		waitsFor, needsMaintenance = "timers keep becoming due", true
	}
	return waitsFor, needsMaintenance
}

// isWorthWaiting reports whether a backlog is new, or has shrunk within the timeout.
func (idle *idleness) isWorthWaiting(name string, size int64, timeout time.Duration) bool {
	if size <= 0 {
		delete(idle.backlogs, name)
		return false
	}
	last, isKnown := idle.backlogs[name]
	if !isKnown || size < last.size {
		last.since = time.Now()
	}
	idle.backlogs[name] = stall{size, last.since}
	return time.Since(last.since) < timeout
}

// nextStop returns when something is due next, or the zero time. It leaves out what has long been due, and so waits for something else.
func (idle *idleness) nextStop(work []pending.Work, now time.Time) (next time.Time) {
	consider := func(at time.Time) {
		if at.After(now.Add(-stuckAfter)) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for _, w := range work {
		consider(w.NextTimer)
		if idle.isExact {
			consider(w.NextExpiry)
		}
	}
	return next
}
