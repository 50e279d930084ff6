package postgres

import (
	"context"
	"slices"
	"sync"
)

// shares decides which plugin's attempt gets the next connection of a pool. A free one goes to the waiting plugin that holds the fewest.
// Attempts cannot be preempted, so a few are also kept for the plugins that hold none.
type shares struct {
	size int

	mu      sync.Mutex // guards the fields below, and those of each share
	held    int
	unused  int      // open shares that hold nothing
	waiting []*share // those with waiters, the longest unserved first
}

// share is one plugin's use of the pool.
type share struct {
	limit   int
	held    int
	closed  bool
	waiters []chan struct{}
}

func (s *shares) open(limit int) *share {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unused++
	return &share{limit: limit}
}

// close reports whether the pool has no users left.
func (s *shares) close(own *share) (isLast bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !own.closed && own.held == 0 {
		s.unused--
	}
	own.closed = true
	s.admit()
	return s.held+s.unused == 0
}

func (s *shares) waiters() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, own := range s.waiting {
		n += len(own.waiters)
	}
	return n
}

// take waits for the right to one connection. It returns false if ctx ends or giveUp is closed first.
func (s *shares) take(ctx context.Context, own *share, giveUp <-chan struct{}) bool {
	s.mu.Lock()
	if s.mayTake(own) { // then none of its attempts waits
		s.count(own, 1)
		s.mu.Unlock()
		return true
	}
	admitted := make(chan struct{})
	if own.waiters = append(own.waiters, admitted); len(own.waiters) == 1 {
		s.waiting = append(s.waiting, own)
	}
	s.mu.Unlock()
	select {
	case <-admitted:
		return true
	case <-ctx.Done():
	case <-giveUp:
	}
	if !s.withdraw(own, admitted) {
		s.give(own)
	}
	return false
}

// withdraw reports false if the waiter was admitted meanwhile.
func (s *shares) withdraw(own *share, waiter chan struct{}) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(own.waiters, waiter)
	if i < 0 {
		return false
	}
	if own.waiters = slices.Delete(own.waiters, i, i+1); len(own.waiters) == 0 {
		s.waiting = slices.DeleteFunc(s.waiting, func(other *share) bool { return other == own })
	}
	return true
}

// give ends a right that take granted.
func (s *shares) give(own *share) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count(own, -1)
	s.admit()
}

func (s *shares) isWaiting(own *share) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(own.waiters) > 0
}

func (s *shares) mayTake(own *share) bool {
	reserved := 0
	if own.held > 0 {
		reserved = min(s.unused, max(s.size/4, 1))
	}
	return own.held < own.limit && s.held < s.size-reserved
}

func (s *shares) count(own *share, change int) {
	if !own.closed && (own.held == 0 || own.held+change == 0) {
		s.unused -= change
	}
	own.held += change
	s.held += change
}

// admit serves waiters until none may take a connection.
func (s *shares) admit() {
	for {
		best := -1
		for i, candidate := range s.waiting {
			if s.mayTake(candidate) && (best < 0 || candidate.held < s.waiting[best].held) {
				if best = i; candidate.held == 0 {
					break
				}
			}
		}
		if best < 0 {
			return
		}
		next := s.waiting[best]
		s.count(next, 1)
		close(next.waiters[0])
		s.waiting = slices.Delete(s.waiting, best, best+1)
		if next.waiters = next.waiters[1:]; len(next.waiters) > 0 {
			s.waiting = append(s.waiting, next)
		}
	}
}
