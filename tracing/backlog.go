package tracing

import (
	"slices"
	"sync"
	"time"

	"parley/internal/system/sleep"
)

// Items are taken in groups, because with a low sampling ratio each would otherwise wake two goroutines.
const (
	gatherFor  = 20 * time.Millisecond
	gatherMost = 64
)

// maxBacklogBytes limits the texts that the items of one backlog retain.
const maxBacklogBytes = 64 << 20

// backlog is a bounded queue that never blocks its producers. When it is full, it drops the items of the lowest rank.
type backlog[T any] struct {
	limit int
	drop  func(T) // is called without the lock

	begun, enough chan struct{} // capacity 1: it has items; they should be taken now

	mu           sync.Mutex // guards the rest
	lanes        [rankMarker + 1][]queued[T]
	count, bytes int
	added        uint64
	isClosed     bool
}

type queued[T any] struct {
	item  T
	bytes int
	order uint64
}

func newBacklog[T any](limit int, drop func(T)) *backlog[T] {
	return &backlog[T]{limit: limit, drop: drop, begun: make(chan struct{}, 1), enough: make(chan struct{}, 1)}
}

func (b *backlog[T]) add(item T, r rank, bytes int) {
	b.mu.Lock()
	if b.isClosed {
		b.mu.Unlock()
		b.drop(item)
		return
	}
	b.lanes[r] = append(b.lanes[r], queued[T]{item, bytes, b.added})
	b.count, b.bytes, b.added = b.count+1, b.bytes+bytes, b.added+1
	dropped := make([]T, 0, 1)
	for b.count-len(b.lanes[rankMarker]) > b.limit || b.bytes > maxBacklogBytes {
		dropped = append(dropped, b.evict())
	}
	isEnough := b.count >= min(gatherMost, b.limit/4) || b.bytes > maxBacklogBytes/16 || r == rankMarker
	b.mu.Unlock()
	sleep.Wake(b.begun)
	if isEnough {
		sleep.Wake(b.enough)
	}
	for _, item := range dropped {
		b.drop(item)
	}
}

// evict removes the newest item of the lowest rank, so that what is kept has its parents.
func (b *backlog[T]) evict() T {
	lane := &b.lanes[slices.IndexFunc(b.lanes[:], func(lane []queued[T]) bool { return len(lane) > 0 })]
	last := len(*lane) - 1
	item := b.release(&(*lane)[last])
	*lane = (*lane)[:last]
	return item
}

func (b *backlog[T]) release(q *queued[T]) T {
	item := q.item
	b.count, b.bytes, *q = b.count-1, b.bytes-q.bytes, queued[T]{}
	return item
}

// take removes the oldest item. While the backlog is more than half full, the highest rank goes first, in case the time does not suffice for all.
func (b *backlog[T]) take() (item T, found, isClosed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count == 0 {
		return item, false, b.isClosed
	}
	var next, highest rank
	oldest := b.added
	for r := range rankMarker + 1 {
		if len(b.lanes[r]) == 0 {
			continue
		}
		if order := b.lanes[r][0].order; order < oldest {
			next, oldest = r, order
		}
		if r != rankMarker {
			highest = r
		}
	}
	if next != rankMarker && b.count > b.limit/2 {
		next = highest
	}
	item = b.release(&b.lanes[next][0])
	b.lanes[next] = b.lanes[next][1:]
	return item, true, b.isClosed
}

// run passes the items to do until the backlog is closed and empty. Then it closes done.
func (b *backlog[T]) run(do func(T), done chan<- struct{}) {
	defer close(done)
	for {
		switch item, found, isClosed := b.take(); {
		case found:
			do(item)
		case isClosed:
			return
		default:
			<-b.begun
			select {
			case <-time.After(gatherFor):
			case <-b.enough:
			}
		}
	}
}

// close has later items dropped.
func (b *backlog[T]) close() {
	b.mu.Lock()
	b.isClosed = true
	b.mu.Unlock()
	sleep.Wake(b.begun)
	sleep.Wake(b.enough)
}
