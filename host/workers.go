package host

import "time"

// Few workers serve many slots. One or two goroutines run all units that take microseconds, because handing each unit to a goroutine of its own
// costs more than running it. As soon as one unit takes long, every queued slot gets a worker, so that no slot waits for another.

// inlineSpan is how much work the loop does itself, and how much work makes it worth waking one more worker.
const inlineSpan = 500 * time.Microsecond

// runsInline reports whether the delivery loop should run the queued slots itself.
func (s *slots) runsInline() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inline
}

// runInline runs one queued slot after another while owns says that the caller still owns the loop.
func (s *slots) runInline(owns func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inline = false
	for len(s.queue) > 0 && owns() {
		s.runSlot(s.dequeue())
	}
}

// dequeue takes the oldest slot off the queue. The caller holds mu.
func (s *slots) dequeue() int {
	i := s.queue[0]
	s.queue = s.queue[:copy(s.queue, s.queue[1:])]
	return i
}

// workersFor returns how many goroutines should run n units that take d each. Two workers that share half a millisecond of work gain less
// than waking the second one costs.
func (s *slots) workersFor(n int, d time.Duration, known bool) int {
	if !known {
		return len(s.queue)
	}
	return min(int(time.Duration(n)*d/inlineSpan)+1, len(s.queue))
}

// wakeWorkers wakes or starts n workers. The caller holds mu.
func (s *slots) wakeWorkers(n int) {
	for range min(n, s.idle) {
		s.work.Signal()
	}
	for i := s.idle; i < n && s.workers < len(s.slots); i++ {
		s.workers++
		s.tasks.start(s.worker)
	}
}

// worker runs one queued slot after another until the slots are closed.
func (s *slots) worker() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		for len(s.queue) == 0 {
			if s.closed {
				s.workers--
				s.work.Broadcast()
				return
			}
			s.idle++
			s.work.Wait()
			s.idle--
		}
		s.runSlot(s.dequeue())
	}
}

// runSlot runs all units of slot i. The caller holds mu, and runSlot releases it while a unit runs.
func (s *slots) runSlot(i int) {
	l := &s.slots[i]
	l.queued, l.running = false, true
	l.began = time.Since(s.base)
	for l.next < len(l.units) {
		u := l.take()
		s.mu.Unlock()
		_, warm := s.latency.expected()
		f := s.run(i, u)
		now := time.Since(s.base)
		took := (now - l.began) / time.Duration(f.attempts())
		if !warm && f.inHandler > 0 {
			took = f.inHandler // the first attempts wait for an instance to start, which says nothing about the next ones
		}
		s.mu.Lock()
		s.latency.add(took)
		l.began = now
		s.finish(l, f)
	}
	l.units, l.next, l.running = l.units[:0], 0, false
}

// finish notes that a unit of l ended. The caller holds mu.
func (s *slots) finish(l *slot, f finished) {
	s.done = append(append(s.done, f), f.following...)
	s.unfinished--
	l.held--
	l.stalled = false
	if l.slow {
		l.slow = false
		s.fast += l.held
	} else {
		s.fast--
	}
	s.notify()
}

// markSlow marks the slots whose unit has been running for long, and gives every queued slot a worker of its own.
func (s *slots) markSlow() {
	now := time.Since(s.base)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slots {
		l := &s.slots[i]
		if l.running && !l.slow && now-l.began >= slowUnit {
			l.slow = true
			s.fast -= l.held
		}
	}
	s.wakeWorkers(len(s.queue))
}

// close releases the units that have not started, stops the workers, and waits for them.
func (s *slots) close() {
	s.release()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.work.Broadcast()
	for s.workers > 0 {
		s.work.Wait()
	}
}
