package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/text/timestamp"
)

// deadLetterQuery is the selection that the parameters of a dead-letter page describe.
type deadLetterQuery struct {
	filter api.DeadLetterFilter
	queue  string
	paths  []pathCount // the dead-letter queues in scope that are not empty
	key    string      // identifies the selection and the user

	isForAction bool
}

// forAction returns the query that counts what an action would take, which leaves out partial matches.
func (q deadLetterQuery) forAction() deadLetterQuery {
	q.key, q.isForAction = q.key+" for an action", true
	return q
}

var deadLetterParams = []string{"queue", "group", "reason", "type", "version", "error", "q", "bodies", "where", "since", "until"}

func (v *visit) deadLetterQuery() (deadLetterQuery, error) {
	q := deadLetterQuery{key: v.user.Name, queue: v.Param("queue"), filter: api.DeadLetterFilter{
		Condition: api.Condition{Where: strings.TrimSpace(v.Param("where"))}, Group: v.Param("group"),
		Reason: v.Param("reason"), Type: v.Param("type"), Version: strings.TrimSpace(v.Param("version")), Error: v.Param("error"), Text: strings.TrimSpace(v.Param("q")),
	}}
	if q.filter.Version == api.NoValue { // the group of those without a version
		q.filter.Version, q.filter.SHA256 = "", api.NoValue
	}
	q.filter.InBodies = q.filter.Text != "" && v.Param("bodies") != ""
	q.key += fmt.Sprintf("%q", v.user.Scopes)
	for _, name := range deadLetterParams {
		q.key += fmt.Sprintf("%q", v.Param(name))
	}
	s, err := v.snapshot()
	if err != nil {
		return q, err
	}
	if q.filter.Since, err = timestamp.ParseTime("since", v.Param("since"), s.at.UTC()); err != nil {
		return q, err
	}
	if q.filter.Until, err = timestamp.ParseTime("until", v.Param("until"), s.at.UTC()); err != nil {
		return q, err
	}
	if _, err := q.filter.Compile(); err != nil {
		return q, err
	}
	q.paths = v.deadLetterPaths(s, q.queue)
	return q, nil
}

type pathCount struct {
	Path  string
	Count int64
}

// deadLetterPaths returns the dead-letter queues that are not empty, sorted, of one queue or with "" of all in the scope.
func (v *visit) deadLetterPaths(s *snapshot, queue string) (paths []pathCount) {
	only := broker.ParsePath(queue)
	for _, row := range s.queues {
		if row.Dead == 0 || queue != "" && row.Name != only.Entity || !v.Sees(row.Name) {
			continue
		}
		for path, n := range convert.DeadLetterCounts(row.Info) {
			if n > 0 && (only.Sub == broker.SubNone || path == only.String()) {
				paths = append(paths, pathCount{path, n})
			}
		}
	}
	slices.SortFunc(paths, func(a, b pathCount) int { return strings.Compare(a.Path, b.Path) })
	return paths
}

func largestFirst(a, b pathCount) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Path, b.Path))
}

// scan returns the search of the page's selection, which may still be running.
func (v *visit) scan(q deadLetterQuery) (api.DeadLetterSearch, searchState) {
	a, user, get := v.admin, *v.user, v.scans.get
	if q.isForAction {
		get = v.scans.take
	}
	return get(v.background, q.key, fmt.Sprint(q.paths), func(ctx context.Context, publish func(api.DeadLetterSearch)) error {
		found, err := a.SearchDeadLetters(admin.WithPrincipal(ctx, user), api.DeadLetterSearchRequest{Queue: q.queue, Filter: q.filter, WholeWords: q.isForAction, Progress: publish})
		publish(found)
		return err
	})
}

// chip is a part of the filter that a link has set.
type chip struct{ Param, Label, Value string }

func (v *visit) chips() []chip {
	var chips []chip
	for _, c := range []chip{{Param: "queue"}, {Param: "group", Label: "cause"}, {Param: "reason"}, {Param: "type"}, {Param: "version"}, {Param: "error"}} {
		if c.Label, c.Value = cmp.Or(c.Label, c.Param), v.Param(c.Param); c.Value != "" {
			chips = append(chips, c)
		}
	}
	return chips
}
