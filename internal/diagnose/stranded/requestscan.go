package stranded

import (
	"context"
	"maps"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const (
	maxUndecided = 100_000 // requests; about 20 MB
	recheckBatch = 500
)

// scan passes over the initiators of a queue again and again. A target in a shared group may await an answer itself, on another conversation.
// Such requests are collected, and then decided together by one pass over the targets' queue.
type scan struct {
	found      []model.UnansweredRequest // the longest wait first
	cursor     uint64
	hasReadAll bool // in an earlier pass

	undecided map[string]handlesByGroup // by far queue
	counts    map[string]int            // of the requests in undecided, by far queue
	farQueue  string                    // that is being read, or ""
	farCursor uint64
}

type handlesByGroup map[string][]string

// resume first checks again what was found earlier, so that a repair shows before the scan has come round.
func (s *scan) resume(ctx context.Context, store Store, q *broker.QueueInfo, deadline time.Time) (err error) {
	var known []string
	for i := range s.found {
		known = append(known, s.found[i].Initiator.Handle)
	}
	still, err := recheck(ctx, store, q, known)
	if err != nil {
		return err
	}
	s.found = nil
	s.add(still...)
	for {
		if s.farQueue != "" {
			err = s.readFarQueue(ctx, store, q)
		} else {
			err = s.readInitiators(ctx, store, q)
		}
		if err != nil {
			return err
		}
		if len(s.found) > maxFound { // the next scan starts over, to find those that are left out
			*s = scan{found: slices.Clone(s.found[:maxFound])}
			return nil
		}
		s.chooseFarQueue()
		isPassOver := s.cursor == 0 && s.farQueue == ""
		s.hasReadAll = s.hasReadAll || isPassOver
		if isPassOver || time.Now().After(deadline) {
			return nil
		}
	}
}

func (s *scan) readInitiators(ctx context.Context, store Store, q *broker.QueueInfo) error {
	requests, next, err := store.UnansweredRequests(ctx, q.Name, q.At.Add(-replyTimeout), s.cursor, nil)
	if err != nil {
		return err
	}
	if s.undecided == nil {
		s.undecided, s.counts = map[string]handlesByGroup{}, map[string]int{}
	}
	var certain []model.UnansweredRequest
	for _, r := range requests {
		if r.SharedGroup == "" {
			certain = append(certain, r)
			continue
		}
		if s.undecided[r.FarQueue] == nil {
			s.undecided[r.FarQueue] = handlesByGroup{}
		}
		s.undecided[r.FarQueue][r.SharedGroup] = append(s.undecided[r.FarQueue][r.SharedGroup], r.Initiator.Handle)
		s.counts[r.FarQueue]++
	}
	s.cursor = next
	s.add(certain...)
	return nil
}

// chooseFarQueue begins to decide when all initiators have been read, or when no more can be kept.
func (s *scan) chooseFarQueue() {
	if s.farQueue != "" {
		return
	}
	total, largest := 0, ""
	for queue, count := range s.counts {
		total += count
		if count > s.counts[largest] {
			largest = queue
		}
	}
	if s.cursor == 0 || total >= maxUndecided {
		s.farQueue, s.farCursor = largest, 0
	}
}

func (s *scan) readFarQueue(ctx context.Context, store Store, q *broker.QueueInfo) error {
	silent := s.undecided[s.farQueue]
	busy, next, err := store.BusyGroups(ctx, s.farQueue, s.farCursor, func(group string) bool { return silent[group] != nil })
	if err != nil {
		return err
	}
	for _, group := range busy {
		delete(silent, group)
	}
	s.found = slices.DeleteFunc(s.found, func(r model.UnansweredRequest) bool {
		return r.FarQueue == s.farQueue && slices.Contains(busy, r.SharedGroup)
	})
	if next != 0 && len(silent) > 0 {
		s.farCursor = next
		return nil
	}
	still, err := recheck(ctx, store, q, slices.Concat(slices.Collect(maps.Values(silent))...)) // the pass may have taken minutes
	if err != nil {
		return err
	}
	delete(s.undecided, s.farQueue)
	delete(s.counts, s.farQueue)
	s.farQueue = ""
	s.add(still...)
	return nil
}

// recheck returns those of the initiators that are still unanswered. It stops when it has more than can be reported.
func recheck(ctx context.Context, store Store, q *broker.QueueInfo, handles []string) (still []model.UnansweredRequest, _ error) {
	for batch := range slices.Chunk(handles, recheckBatch) {
		found, _, err := store.UnansweredRequests(ctx, q.Name, q.At.Add(-replyTimeout), 0, batch)
		if still = append(still, found...); err != nil || len(still) > maxFound {
			return still, err
		}
	}
	return still, nil
}

func (s *scan) add(requests ...model.UnansweredRequest) {
	for _, r := range requests {
		isSame := func(known model.UnansweredRequest) bool { return known.Initiator.Handle == r.Initiator.Handle }
		s.found = append(slices.DeleteFunc(s.found, isSame), r)
	}
	slices.SortFunc(s.found, func(a, b model.UnansweredRequest) int {
		return a.Initiator.UnansweredSince.Compare(b.Initiator.UnansweredSince)
	})
}
