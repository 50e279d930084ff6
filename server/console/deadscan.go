package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
)

// What a scan keeps, however many dead letters there are.
const (
	maxListed = 1000 // the newest matches
	maxCauses = 5000 // combinations of queue and group; further ones are only counted
)

// deadLetterQuery is the selection that the parameters of a dead-letter page describe.
type deadLetterQuery struct {
	filter api.DeadLetterFilter
	paths  []string // the dead-letter queues in scope that are not empty
	total  int64    // dead letters in them
	key    string   // identifies the selection and the user
}

var deadLetterParams = []string{"queue", "group", "reason", "type", "version", "error", "q", "bodies", "where", "since", "until"}

func (v *visit) deadLetterQuery() (deadLetterQuery, *snapshot, error) {
	q := deadLetterQuery{key: v.user.Name, filter: api.DeadLetterFilter{
		Condition: api.Condition{Where: strings.TrimSpace(v.Param("where"))}, Group: v.Param("group"),
		Reason: v.Param("reason"), Type: v.Param("type"), SHA256: v.Param("version"), Error: v.Param("error"), Text: strings.TrimSpace(v.Param("q")),
	}}
	q.filter.InBodies = q.filter.Text != "" && v.Param("bodies") != ""
	q.key += fmt.Sprintf("%q", v.user.Scopes)
	for _, name := range deadLetterParams {
		q.key += fmt.Sprintf("%q", v.Param(name))
	}
	s, err := v.snapshot()
	if err != nil {
		return q, nil, err
	}
	if q.filter.Since, err = parseTime("since", v.Param("since"), s.at); err != nil {
		return q, s, err
	}
	if q.filter.Until, err = parseTime("until", v.Param("until"), s.at); err != nil {
		return q, s, err
	}
	if _, err := q.filter.Compile(); err != nil {
		return q, s, err
	}
	only := v.Param("queue")
	for _, row := range s.queues {
		if row.Dead == 0 || only != "" && row.Name != only || !v.Sees(row.Name) {
			continue
		}
		for path, n := range row.deadLetterCounts() {
			if n > 0 {
				q.paths, q.total = append(q.paths, path), q.total+n
			}
		}
	}
	slices.Sort(q.paths)
	return q, s, nil
}

// parseTime reads a timestamp, or a duration before now.
func parseTime(name, text string, now time.Time) (time.Time, error) {
	if text = strings.TrimSpace(text); text == "" {
		return time.Time{}, nil
	}
	if ago, err := api.ParseDuration(text); err == nil {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339Nano, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, broker.ErrInvalid.With("%s must be a duration such as 15m, or a time in UTC such as 2026-01-31 02:00; got %.60q", name, text)
}

// deadLetterScan is what a pass over the dead letters found.
type deadLetterScan struct {
	mu sync.Mutex
	scanTotals
	causes map[cause]*broker.DeadLetterGroup
	newest []deadLetterRow // up to twice maxListed, in no order
}

type scanTotals struct {
	Filter         api.DeadLetterFilter // with Until set, so that an action covers exactly what was counted
	Total, Scanned int64
	Matched        int64
	Edited         int64 // matches that are the originals of edits, and cannot be resubmitted
	Ungrouped      int64 // matches beyond maxCauses
	Skipped        api.Skipped
	ByPath         map[string]int64
}

type cause struct{ queue, group string }

type deadLetterRow struct {
	Path                    string
	Seq                     int64
	ID, Type, Reason, Error string
	At                      time.Time
}

// scan returns the scan of the page's selection, which may still be running.
func (v *visit) scan(q deadLetterQuery, s *snapshot) (*deadLetterScan, searchState) {
	if now := s.at.Add(time.Millisecond); q.filter.Until.IsZero() && now.After(q.filter.Since) {
		q.filter.Until = now
	}
	h := v.Handler
	return v.scans.get(v, q.key, fmt.Sprint(q.total, len(q.paths)), func(ctx context.Context, scan *deadLetterScan) error {
		return scan.run(ctx, h, &q)
	})
}

func (scan *deadLetterScan) run(ctx context.Context, h *Handler, q *deadLetterQuery) error {
	scan.locked(func() {
		scan.scanTotals = scanTotals{Filter: q.filter, Total: q.total, ByPath: map[string]int64{}}
		scan.causes = map[cause]*broker.DeadLetterGroup{}
	})
	progress := func(n int) { scan.locked(func() { scan.Scanned += int64(n) }) }
	for _, path := range q.paths {
		queue := broker.ParsePath(path).Entity
		skipped, err := h.admin.ScanDeadLetters(ctx, api.DeadLetterGroupsRequest{Path: path, Filter: q.filter, Progress: progress}, func(m *broker.Message) {
			group := broker.GroupOf(m)
			scan.locked(func() { scan.add(path, queue, m, group) })
		})
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound { // a queue may have been deleted meanwhile
			return err
		}
		scan.locked(func() {
			scan.Skipped = api.Skipped{Count: scan.Skipped.Count + skipped.Count, First: cmp.Or(scan.Skipped.First, skipped.First)}
		})
	}
	return nil
}

func (scan *deadLetterScan) locked(f func()) {
	scan.mu.Lock()
	defer scan.mu.Unlock()
	f()
}

func (scan *deadLetterScan) add(path, queue string, m *broker.Message, g broker.DeadLetterGroup) {
	if m.Dead == nil {
		return
	}
	scan.Matched++
	scan.ByPath[path]++
	if g.Reason == broker.ReasonEdited {
		scan.Edited++
	}
	switch known := scan.causes[cause{queue, g.ID}]; {
	case known != nil:
		known.Add(g)
	case len(scan.causes) < maxCauses:
		kept := g // cloned, or it would pin the message's header
		kept.Reason, kept.Digest, kept.Type = strings.Clone(g.Reason), strings.Clone(g.Digest), strings.Clone(g.Type)
		scan.causes[cause{queue, g.ID}] = &kept
	default:
		scan.Ungrouped++
	}
	if len(scan.newest) == 2*maxListed {
		scan.trim()
	}
	scan.newest = append(scan.newest, deadLetterRow{
		Path: path, Seq: m.SequenceNumber, At: m.Dead.At, ID: truncate(m.MessageID, 80), Type: truncate(m.Type, 120), Reason: truncate(m.Dead.Reason, 80),
		Error: truncate(deadLetterError(m.Dead), 200),
	})
}

// deadLetterError is the text that best explains a dead letter.
func deadLetterError(d *broker.DeadLetter) string {
	if n := len(d.Attempts); n > 0 && d.Attempts[n-1].Outcome == broker.OutcomeDeadLettered || d.Reason == broker.ReasonEdited {
		return d.Description
	}
	return cmp.Or(d.LastError, d.Description)
}

// trim keeps the newest maxListed rows, newest first.
func (scan *deadLetterScan) trim() {
	slices.SortFunc(scan.newest, func(a, b deadLetterRow) int {
		if !a.At.Equal(b.At) {
			return b.At.Compare(a.At)
		}
		return cmp.Or(strings.Compare(a.Path, b.Path), cmp.Compare(b.Seq, a.Seq))
	})
	scan.newest = scan.newest[:min(len(scan.newest), maxListed)]
}

func (scan *deadLetterScan) totals() scanTotals {
	scan.mu.Lock()
	defer scan.mu.Unlock()
	totals := scan.scanTotals
	totals.ByPath = maps.Clone(totals.ByPath)
	return totals
}

func (scan *deadLetterScan) rows() []deadLetterRow {
	scan.mu.Lock()
	defer scan.mu.Unlock()
	scan.trim()
	return slices.Clone(scan.newest)
}

// deadLetterGroup is a row of the table of groups.
type deadLetterGroup struct {
	broker.DeadLetterGroup        // of one of its causes, with the count and times of all
	Value                  string // of the parameter that selects it
	Queue                  string // the first of Queues
	Queues                 int
}

// groupings give the value by which each mode groups. A mode is named after the parameter that filters by it.
var groupings = map[string]func(queue string, g *broker.DeadLetterGroup) string{
	"group":   func(_ string, g *broker.DeadLetterGroup) string { return g.ID },
	"reason":  func(_ string, g *broker.DeadLetterGroup) string { return g.Reason },
	"type":    func(_ string, g *broker.DeadLetterGroup) string { return g.Type },
	"queue":   func(queue string, _ *broker.DeadLetterGroup) string { return queue },
	"version": func(_ string, g *broker.DeadLetterGroup) string { return g.Digest },
	"error":   func(_ string, g *broker.DeadLetterGroup) string { return g.Error },
}

// groups returns the groups of a mode, largest first.
func (scan *deadLetterScan) groups(mode string) []*deadLetterGroup {
	scan.mu.Lock()
	defer scan.mu.Unlock()
	byValue, counted := map[string]*deadLetterGroup{}, map[cause]bool{}
	for c, g := range scan.causes {
		value := cmp.Or(groupings[mode](c.queue, g), api.NoValue)
		group := byValue[value]
		if group == nil {
			group = &deadLetterGroup{DeadLetterGroup: *g, Value: value, Queue: c.queue}
			byValue[value] = group
		} else {
			group.Add(*g)
		}
		if !counted[cause{c.queue, value}] {
			counted[cause{c.queue, value}] = true
			group.Queue, group.Queues = min(group.Queue, c.queue), group.Queues+1
		}
	}
	return slices.SortedFunc(maps.Values(byValue), func(a, b *deadLetterGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Value, b.Value))
	})
}
