package turn

import (
	"context"
	"sync"
	"time"
)

// waitLines keeps idle receives of this client from each polling Redis. Receives that want the same messages form a line, of which only the
// first polls and is woken. All lines of a queue share one probe of its state.
type waitLines struct {
	mu     sync.Mutex // guards the maps and the counts in them
	queues map[string]*waitQueue
}

// waitQueue has the lines of one queue or sub-queue.
type waitQueue struct {
	lines map[string]*waitLine

	probing  chan struct{} // semaphore held during a probe; guards the fields below
	probed   probe
	probedAt time.Time
}

// waitLine is the receives that wait for the same group, conversation, or any message.
type waitLine struct {
	queue   *waitQueue
	members int
	head    chan struct{} // semaphore held by the first in line; Go serves blocked senders in order
}

// probe is the part of a queue's meta that waiting receives poll.
type probe struct {
	atRest  bool      // nothing became deliverable since a receive found nothing, and nothing is due
	changes string    // the queue's change counter
	dueAt   time.Time // of the next retry, timer or token, by this host's clock; zero for none
}

// join returns the line of those who want selector from the queue at prefix, and the function that leaves it.
func (w *waitLines) join(prefix, selector string) (line *waitLine, leave func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queues == nil {
		w.queues = map[string]*waitQueue{}
	}
	q := w.queues[prefix]
	if q == nil {
		q = &waitQueue{lines: map[string]*waitLine{}, probing: make(chan struct{}, 1)}
		w.queues[prefix] = q
	}
	if line = q.lines[selector]; line == nil {
		line = &waitLine{queue: q, head: make(chan struct{}, 1)}
		q.lines[selector] = line
	}
	line.members++
	return line, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if line.members--; line.members == 0 {
			delete(q.lines, selector)
		}
		if len(q.lines) == 0 {
			delete(w.queues, prefix)
		}
	}
}

// tryLead makes the caller the first of the line, unless another one is.
func (l *waitLine) tryLead() bool {
	select {
	case l.head <- struct{}{}:
		return true
	default:
		return false
	}
}

// lead waits until the caller is the first of the line. It returns false at the deadline or when ctx ends.
func (l *waitLine) lead(ctx context.Context, deadline time.Time) bool {
	select {
	case l.head <- struct{}{}:
		return true
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
	return false
}

// resign lets the next one lead.
func (l *waitLine) resign() { <-l.head }

// probe returns a recent result of read, which it calls if there is none.
func (q *waitQueue) probe(ctx context.Context, read func() probe) probe {
	select {
	case q.probing <- struct{}{}:
		defer func() { <-q.probing }()
	case <-ctx.Done():
		return probe{}
	}
	if time.Since(q.probedAt) < receivePoll/2 {
		return q.probed
	}
	p := read()
	if ctx.Err() == nil { // a probe that this caller abandoned says nothing to the others
		q.probed, q.probedAt = p, time.Now()
	}
	return p
}
