// Package stranded finds work that waits for something that will not happen by itself, and that no count of its queue shows.
// The health of queues and the metrics share its answers.
package stranded

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker"
)

// Store is the part of the broker that is read.
type Store interface {
	// UnansweredRequests is one step of a scan, as in package redisbroker.
	UnansweredRequests(ctx context.Context, queue string, before time.Time, cursor uint64, known []string) (found []broker.Endpoint, next uint64, err error)
	// HeldVersions returns the versions that workflows are pinned to.
	HeldVersions(ctx context.Context) ([]broker.HeldVersion, error)
	// Deployment returns the versions of a plugin.
	Deployment(ctx context.Context, plugin string) (broker.Deployment, error)
}

const replyTimeout = time.Minute

// Bounds of the work, since a queue may have millions of conversations.
const (
	maxFound   = 20
	freshFor   = 15 * time.Second
	idleFactor = 100 // a scan pauses for so many times as long as it has run
)

// Requests are conversations whose service has consumed the request, and has done nothing that could lead to a reply.
type Requests struct {
	Initiators []broker.Endpoint // at most 20, the longest wait first
	IsPartial  bool              // some conversations have not been read, so there may be more
}

// RequestFinder scans the conversations of each queue, and resumes where a deadline has stopped it. The zero value is ready for concurrent use.
type RequestFinder struct {
	mu    sync.Mutex
	scans map[string]scan // by queue
	swept time.Time
}

type scan struct {
	found      []broker.Endpoint
	cursor     uint64
	hasReadAll bool // in an earlier pass
	pausesTill time.Time
}

// Find returns the unanswered requests of the initiators on q. After the deadline it returns what it last found, so that thousands of queues and
// millions of conversations are searched over several calls.
func (f *RequestFinder) Find(ctx context.Context, store Store, q *broker.QueueInfo, deadline time.Time) (_ Requests, err error) {
	if q.Open == 0 || q.AwaitsNoReply || q.At.Sub(q.Created) < replyTimeout {
		return Requests{}, nil
	}
	f.mu.Lock()
	s := f.scans[q.Name]
	f.mu.Unlock()
	if began := time.Now(); began.After(s.pausesTill) && began.Before(deadline) {
		if err = s.resume(ctx, store, q, deadline); err == nil {
			s.pausesTill = began.Add(min(max(freshFor, idleFactor*time.Since(began)), replyTimeout))
			f.keep(q.Name, s)
		}
	}
	return Requests{s.found, !s.hasReadAll}, err
}

// resume checks again what was found earlier, so that a repair shows before the scan has come round.
func (s *scan) resume(ctx context.Context, store Store, q *broker.QueueInfo, deadline time.Time) error {
	for {
		known := make([]string, len(s.found))
		for i := range s.found {
			known[i] = s.found[i].Handle
		}
		found, next, err := store.UnansweredRequests(ctx, q.Name, q.At.Add(-replyTimeout), s.cursor, known)
		if err != nil {
			return err
		}
		slices.SortFunc(found, func(a, b broker.Endpoint) int { return a.UnansweredSince.Compare(b.UnansweredSince) })
		if len(found) > maxFound { // the next scan starts over, to find those that are left out
			*s = scan{found: slices.Clone(found[:maxFound])}
			return nil
		}
		s.found, s.cursor, s.hasReadAll = found, next, s.hasReadAll || next == 0
		if next == 0 || time.Now().After(deadline) {
			return nil
		}
	}
}

func (f *RequestFinder) keep(queue string, s scan) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.scans == nil {
		f.scans = map[string]scan{}
	}
	if now := time.Now(); now.Sub(f.swept) > freshFor { // queues get deleted
		maps.DeleteFunc(f.scans, func(_ string, old scan) bool { return now.Sub(old.pausesTill) > time.Hour })
		f.swept = now
	}
	f.scans[queue] = s
}
