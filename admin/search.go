package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// What a search keeps, however many dead letters there are.
const (
	maxMatches = 1000
	maxCauses  = 5000
)

const searchProgressEvery = 250 * time.Millisecond

// SearchDeadLetters counts and groups the matching dead letters of many queues, and lists the newest. It reads the header of every dead letter
// in them. After an error, the result has what was found until then.
func (a *Admin) SearchDeadLetters(ctx context.Context, req api.DeadLetterSearchRequest) (api.DeadLetterSearch, error) {
	if err := mayReadOrList(ctx, req.Queue); err != nil {
		return api.DeadLetterSearch{}, err
	}
	selected, err := a.selectDeadLetters(ctx, req.Queue, req.Filter)
	if err != nil {
		return api.DeadLetterSearch{}, err
	}
	matcher, err := selected.filter.Compile()
	if err != nil {
		return api.DeadLetterSearch{}, err
	}
	matcher.WholeWords = req.WholeWords
	s := search{causes: causes{}, DeadLetterSearch: api.DeadLetterSearch{
		Filter: selected.filter, Total: selected.total, Incomplete: selected.incomplete, ByPath: map[string]int64{},
	}}
	var due <-chan time.Time
	if req.Progress != nil {
		req.Progress(s.result())
		due = time.Tick(searchProgressEvery)
	}
	progress := func(n int) {
		s.Scanned += int64(n)
		select {
		case <-due:
			req.Progress(s.result())
		default:
		}
	}
	for _, path := range selected.paths {
		if err := mayPeek(ctx, path); err != nil {
			return s.result(), err
		}
		queue := broker.ParsePath(path).Entity
		err := a.scanMatches(ctx, api.DeadLetterGroupsRequest{Path: path, Progress: progress}, matcher, func(m *broker.Message) { s.add(path, queue, m) })
		s.Skipped, s.Partial = matcher.Skipped, matcher.Partial
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound { // a queue may have been deleted meanwhile
			return s.result(), err
		}
	}
	return s.result(), nil
}

// selection is the dead letters that a search or a bulk action covers.
type selection struct {
	paths      []string             // the dead-letter queues that are not empty, sorted
	total      int64                // dead letters in them
	filter     api.DeadLetterFilter // it ends now at the latest, by the broker's clock
	incomplete string               // which queues could not be read
}

// selectDeadLetters takes a queue, one of its dead-letter queues, or "" for all in the scope.
func (a *Admin) selectDeadLetters(ctx context.Context, path string, f api.DeadLetterFilter) (s selection, err error) {
	if _, err := f.Compile(); err != nil {
		return s, err
	}
	only, infos := broker.ParsePath(path), make([]broker.QueueInfo, 1)
	if path == "" {
		infos, err = a.queueInfos(ctx)
	} else {
		infos[0], err = a.broker.Queue(ctx, only.Entity)
	}
	if err != nil && (path != "" || len(infos) == 0) { // one unreadable queue must not hide the others
		return s, err
	}
	if err != nil {
		s.incomplete = english.Truncate(sharedText(err), 600)
	}
	var end time.Time
	for i := range infos {
		q := &infos[i]
		if next := q.At.Add(time.Millisecond); next.After(end) {
			end = next
		}
		for dead, n := range convert.DeadLetterCounts(q) {
			if n > 0 && (only.Sub == broker.SubNone || only.Sub == broker.ParsePath(dead).Sub) {
				s.paths, s.total = append(s.paths, dead), s.total+n
			}
		}
	}
	slices.Sort(s.paths)
	if s.filter = f; !end.After(f.Since) {
		s.paths = nil
	} else if f.Until.IsZero() || f.Until.After(end) {
		s.filter.Until = end
	}
	return s, nil
}

// search is a result in the making. Newest has up to twice maxMatches, in no order.
type search struct {
	api.DeadLetterSearch
	causes causes
}

func (s *search) add(path, queue string, m *broker.Message) {
	if m.Dead == nil {
		return
	}
	s.Matched++
	s.ByPath[path]++
	if m.Dead.Reason == model.ReasonEdited {
		s.Edited++
	}
	if !s.causes.add(queue, m, maxCauses) {
		s.Ungrouped++
	}
	if len(s.Newest) == 2*maxMatches {
		s.trim()
	}
	s.Newest = append(s.Newest, api.DeadLetterMatch{
		Path: path, SequenceNumber: m.SequenceNumber, At: api.Time(m.Dead.At), MessageID: english.Truncate(m.MessageID, 128),
		MessageType: english.Truncate(m.Type, 120), Reason: english.Truncate(m.Dead.Reason, 80), Error: english.Truncate(convert.DeadLetterError(m.Dead), 200),
	})
}

// trim keeps the newest maxMatches, newest first.
func (s *search) trim() {
	slices.SortFunc(s.Newest, func(a, b api.DeadLetterMatch) int {
		return cmp.Or(b.At.Time().Compare(a.At.Time()), strings.Compare(a.Path, b.Path), cmp.Compare(b.SequenceNumber, a.SequenceNumber))
	})
	s.Newest = s.Newest[:min(len(s.Newest), maxMatches)]
}

// result returns a copy that the search no longer changes.
func (s *search) result() api.DeadLetterSearch {
	s.trim()
	r := s.DeadLetterSearch
	r.ByPath, r.Groups, r.Newest = maps.Clone(r.ByPath), s.causes.groups(), append([]api.DeadLetterMatch{}, r.Newest...)
	return r
}
