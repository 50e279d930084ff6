// Package stranded finds work that waits for something that will not happen by itself, and that no count of its queue shows.
// The health of queues and the metrics share its answers.
package stranded

import (
	"context"
	"maps"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Store is the part of the broker that is read.
type Store interface {
	// UnansweredRequests is one step of a scan, as in package redisbroker.
	UnansweredRequests(ctx context.Context, queue string, before time.Time, cursor uint64, handles []string) (found []model.UnansweredRequest, next uint64, err error)
	// BusyGroups is one step of a scan too.
	BusyGroups(ctx context.Context, queue string, cursor uint64, isWanted func(group string) bool) (busy []string, next uint64, err error)
	// HeldVersions returns the versions that workflows are pinned to.
	HeldVersions(ctx context.Context) ([]model.HeldVersion, error)
	// Deployment returns the versions of a plugin.
	Deployment(ctx context.Context, plugin string) (model.Deployment, error)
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
	scans map[string]*pacedScan // by queue
	swept time.Time
}

type pacedScan struct {
	lastUse time.Time // guarded by RequestFinder.mu

	mu sync.Mutex // guards the rest
	scan
	pausesTill time.Time
}

// Find returns the unanswered requests of the initiators on q. After the deadline it returns what it last found, so that thousands of queues and
// millions of conversations are searched over several calls.
func (f *RequestFinder) Find(ctx context.Context, store Store, q *broker.QueueInfo, deadline time.Time) (_ Requests, err error) {
	if q.Open == 0 || q.AwaitsNoReply || q.At.Sub(q.Created) < replyTimeout {
		return Requests{}, nil
	}
	s := f.scanOf(q.Name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if began := time.Now(); began.After(s.pausesTill) && began.Before(deadline) {
		if err = s.resume(ctx, store, q, deadline); err == nil {
			s.pausesTill = began.Add(min(max(freshFor, idleFactor*time.Since(began)), replyTimeout))
		}
	}
	found := Requests{IsPartial: !s.hasReadAll}
	for i := range s.found {
		found.Initiators = append(found.Initiators, s.found[i].Initiator)
	}
	return found, err
}

func (f *RequestFinder) scanOf(queue string) *pacedScan {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.scans == nil {
		f.scans = map[string]*pacedScan{}
	}
	now := time.Now()
	if now.Sub(f.swept) > freshFor { // queues get deleted
		maps.DeleteFunc(f.scans, func(_ string, old *pacedScan) bool { return now.Sub(old.lastUse) > time.Hour })
		f.swept = now
	}
	if f.scans[queue] == nil {
		f.scans[queue] = new(pacedScan)
	}
	f.scans[queue].lastUse = now
	return f.scans[queue]
}
