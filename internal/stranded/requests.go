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
	// Endpoint returns one side of a conversation.
	Endpoint(ctx context.Context, handle string) (broker.Endpoint, error)
	// Endpoints yields those of a queue that are in a state.
	Endpoints(ctx context.Context, queue, state string, yield func(broker.Endpoint) bool) error
	// Defined returns the definitions, of which only the contracts matter.
	Defined(ctx context.Context) (broker.Definitions, error)
	// HeldVersions returns the versions that workflows are pinned to.
	HeldVersions(ctx context.Context) ([]broker.HeldVersion, error)
	// Deployment returns the versions of a plugin.
	Deployment(ctx context.Context, plugin string) (broker.Deployment, error)
}

const (
	replyTimeout = time.Minute
	maxRequests  = 3 // an initiator that sends more without a reply is streaming
)

// Bounds of the work, since a queue may have millions of conversations.
const (
	maxSampled  = 500
	maxExamined = 20
	freshFor    = 15 * time.Second
	idleFactor  = 100 // a search is not repeated for so many times as long as it took
)

// Requests are conversations whose service has consumed the request, and has done nothing that could lead to a reply.
type Requests struct {
	Count     int       // within a sample
	HasMore   bool      // the sample may have missed some
	Service   string    // of the oldest, like the next two
	FarHandle string    // the target's
	Since     time.Time // when it was sent
}

// RequestFinder caches its answers. The zero value is ready for concurrent use.
type RequestFinder struct {
	mu    sync.Mutex
	found map[string]finding // by queue
	swept time.Time
}

type finding struct {
	Requests
	expires time.Time
}

// Find returns the unanswered requests of the initiators on q. After the deadline it returns what it last found, so that thousands of queues are
// searched over several calls.
func (f *RequestFinder) Find(ctx context.Context, store Store, q *broker.QueueInfo, deadline time.Time) (Requests, error) {
	if q.Open == 0 || q.At.Sub(q.Created) < replyTimeout {
		return Requests{}, nil
	}
	began := time.Now()
	f.mu.Lock()
	known := f.found[q.Name]
	f.mu.Unlock()
	if began.Before(known.expires) || began.After(deadline) {
		return known.Requests, nil
	}
	requests, err := findRequests(ctx, store, q)
	if err == nil {
		f.keep(q.Name, finding{requests, began.Add(min(max(freshFor, idleFactor*time.Since(began)), replyTimeout))})
	}
	return requests, err
}

func (f *RequestFinder) keep(queue string, found finding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.found == nil {
		f.found = map[string]finding{}
	}
	if now := time.Now(); now.Sub(f.swept) > freshFor { // queues get deleted
		maps.DeleteFunc(f.found, func(_ string, old finding) bool { return now.Sub(old.expires) > time.Hour })
		f.swept = now
	}
	f.found[queue] = found
}

func findRequests(ctx context.Context, store Store, q *broker.QueueInfo) (found Requests, err error) {
	waiting, err := waitingInitiators(ctx, store, q.Name)
	if err != nil {
		return found, err
	}
	waiting = slices.DeleteFunc(waiting, func(e broker.Endpoint) bool {
		hasNeverHeard := e.NextReceive == 0 && e.NextSend <= maxRequests
		hasArrived := e.InTransmission == 0 && e.FarHandle != ""
		return !hasNeverHeard || !hasArrived || !e.TimerDue.IsZero() || q.At.Sub(e.UnansweredSince) < replyTimeout
	})
	if len(waiting) == 0 {
		return found, nil
	}
	defined, err := store.Defined(ctx)
	if err != nil {
		return found, err
	}
	waiting = slices.DeleteFunc(waiting, func(e broker.Endpoint) bool { return isOneWay(defined.Contracts, e.Contract) })
	slices.SortFunc(waiting, func(a, b broker.Endpoint) int { return a.UnansweredSince.Compare(b.UnansweredSince) })
	found.HasMore = len(waiting) > maxExamined || q.Open > maxSampled
	delegated := map[string][]broker.Endpoint{} // the waiting initiators of each far queue
	for _, e := range waiting[:min(len(waiting), maxExamined)] {
		far, err := store.Endpoint(ctx, e.FarHandle)
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound {
			return found, err
		}
		if err != nil || far.State != broker.StateConversing || far.Waiting+far.InTransmission > 0 || !far.TimerDue.IsZero() {
			continue
		}
		if _, isKnown := delegated[far.Queue]; !isKnown {
			if delegated[far.Queue], err = waitingInitiators(ctx, store, far.Queue); err != nil {
				return found, err
			}
		}
		if slices.ContainsFunc(delegated[far.Queue], func(own broker.Endpoint) bool { return own.Group == far.Group }) {
			continue // the service awaits an answer itself
		}
		if found.Count++; found.Count == 1 {
			found.Service, found.FarHandle, found.Since = e.FarService, e.FarHandle, e.UnansweredSince
		}
	}
	return found, nil
}

// waitingInitiators returns those of a sample of a queue's endpoints that have received nothing since they last sent.
func waitingInitiators(ctx context.Context, store Store, queue string) (waiting []broker.Endpoint, err error) {
	seen := map[string]bool{} // a scan can repeat one
	err = store.Endpoints(ctx, queue, string(broker.StateConversing), func(e broker.Endpoint) bool {
		if !seen[e.Handle] && !e.UnansweredSince.IsZero() {
			waiting = append(waiting, e)
		}
		seen[e.Handle] = true
		return len(seen) < maxSampled
	})
	return waiting, err
}

func isOneWay(contracts []broker.Contract, name string) bool {
	at := slices.IndexFunc(contracts, func(c broker.Contract) bool { return c.Name == name })
	if at < 0 {
		return false
	}
	for _, sender := range contracts[at].Messages {
		if sender != broker.ByInitiator {
			return false
		}
	}
	return true
}
