package tracing

import "time"

// maxBatchBytes limits one export request. By default, nginx rejects requests above 1 MiB.
const maxBatchBytes = 1_000_000

// pipe takes finished items to an exporter, in batches and on a goroutine of its own. An item that could not be exported is counted by export.
type pipe[T any] struct {
	export   func(batch []T, bytes int) // may keep the batch; returns soon after Pipeline.life has ended
	requests *exportRequests            // those that export starts; may be nil
	size     func(T) int                // upper bound on an item's size in a request
	count    int                        // greatest number of items in a batch
	delay    time.Duration              // how long an item waits for its batch to fill

	items chan piped[T]
	stop  chan struct{} // closed when no more items come
	ended chan struct{} // closed when the last one has been exported or counted

	batch []T // this and the following fields belong to the goroutine
	bytes int
	due   <-chan time.Time // fires when the batch's delay is over; nil while the batch is empty
}

// piped is an item or a flush request.
type piped[T any] struct {
	item    T
	flushed chan struct{} // set for a flush request, which has no item
}

// start starts the goroutine; room is how many items may wait for it.
func (p *pipe[T]) start(room int) {
	p.items, p.stop, p.ended = make(chan piped[T], room), make(chan struct{}), make(chan struct{})
	go p.run()
}

// startWithBacklog starts the pipe for producers that must not wait. Closing the backlog stops it.
func (p *pipe[T]) startWithBacklog(limit int, drop func(T)) *backlog[T] {
	p.start(gatherMost)
	b := newBacklog(limit, drop)
	go b.run(func(item T) { p.items <- piped[T]{item: item} }, p.stop)
	return b
}

func (p *pipe[T]) run() {
	defer close(p.ended)
	defer p.requests.wait()
	for {
		select {
		case i := <-p.items:
			p.add(i)
			for range len(p.items) { // a select for each costs several times as much
				p.add(<-p.items)
			}
		case <-p.due:
			p.flush()
		case <-p.stop:
			for len(p.items) > 0 {
				p.add(<-p.items)
			}
			p.flush()
			return
		}
	}
}

func (p *pipe[T]) add(i piped[T]) {
	if i.flushed != nil {
		p.flush()
		p.requests.wait()
		close(i.flushed)
		return
	}
	n := p.size(i.item)
	if p.bytes+n > maxBatchBytes {
		p.flush()
	}
	if len(p.batch) == 0 {
		p.due = time.After(p.delay)
	}
	p.batch, p.bytes = append(p.batch, i.item), p.bytes+n
	if len(p.batch) >= p.count {
		p.flush()
	}
}

// flush exports the current batch.
func (p *pipe[T]) flush() {
	if len(p.batch) > 0 {
		p.export(p.batch, p.bytes)
		p.batch, p.bytes, p.due = make([]T, 0, len(p.batch)), 0, nil
	}
}
