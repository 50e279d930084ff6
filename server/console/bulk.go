package console

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// bulkSelection is the dead letters that a resubmit or purge covers: either some by number, or all of some paths that match a filter.
type bulkSelection struct {
	byPath  map[string]int64
	numbers map[string][]int64 // by path; nil with a filter
	filter  api.DeadLetterFilter
}

func (s *bulkSelection) paths() []string { return slices.Sorted(maps.Keys(s.byPath)) }

// itemSelection reads the parameters "item", each SEQ:PATH.
func (v *visit) itemSelection() (bulkSelection, error) {
	s := bulkSelection{byPath: map[string]int64{}, numbers: map[string][]int64{}}
	if len(v.r.Form["item"]) > maxListed {
		return s, broker.ErrInvalid.With("select at most %d dead letters, or use a filter", maxListed)
	}
	for _, item := range v.r.Form["item"] {
		number, path, _ := strings.Cut(item, ":")
		seq, err := strconv.ParseInt(number, 10, 64)
		if err != nil || !api.IsDeadLetterPath(path) {
			return s, broker.ErrInvalid.With("%.80q does not name a dead letter", item)
		}
		if !slices.Contains(s.numbers[path], seq) {
			s.numbers[path] = append(s.numbers[path], seq)
			s.byPath[path]++
		}
	}
	if len(s.byPath) == 0 {
		return s, broker.ErrInvalid.With("no dead letter is selected: tick some, then try again")
	}
	return s, nil
}

// selectsItems reports whether the request comes from checkboxes. With none ticked it must not fall back to everything.
func (v *visit) selectsItems() bool { return v.r.Form.Has("item") || v.r.Form.Has("items") }

type confirmPage struct {
	scanTotals
	State   searchState
	Purge   bool
	Count   int64
	Queues  []pathCount // the largest
	More    int         // further ones
	Groups  []*deadLetterGroup
	Items   []string
	Chips   []chip
	Phrase  string // what the user must type to purge
	Since   string // the time range as timestamps, which mean the same when the form is posted
	Until   string
	Problem *problem
}

type pathCount struct {
	Path  string
	Count int64
}

// maxSummarized is how many queues and causes a confirmation lists.
const maxSummarized = 6

func confirmResubmit(v *visit) error { return v.renderConfirmation(false, nil) }
func confirmPurge(v *visit) error    { return v.renderConfirmation(true, nil) }

func (v *visit) renderConfirmation(purge bool, rejected error) error {
	p := confirmPage{Purge: purge, Chips: v.chips(), Items: v.r.Form["item"]}
	if v.selectsItems() {
		s, err := v.itemSelection()
		if err != nil {
			return err
		}
		p.ByPath = s.byPath
	} else {
		q, s, err := v.deadLetterQuery()
		if err != nil {
			return err
		}
		scan, state := v.scan(q, s)
		if state.err != nil {
			return state.err
		}
		p.scanTotals, p.State, p.Groups = scan.totals(), state, scan.groups("error")
		p.Groups = p.Groups[:min(len(p.Groups), maxSummarized)]
		p.Since, p.Until = timestamp(p.Filter.Since), timestamp(p.Filter.Until)
	}
	for path, n := range p.ByPath {
		if err := v.checkManages(path); err != nil {
			return err
		}
		p.Count, p.Queues = p.Count+n, append(p.Queues, pathCount{path, n})
	}
	slices.SortFunc(p.Queues, func(a, b pathCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Path, b.Path))
	})
	p.More, p.Queues = max(len(p.Queues)-maxSummarized, 0), p.Queues[:min(len(p.Queues), maxSummarized)]
	title := "Purge dead letters"
	if !purge {
		title, p.Count = "Resubmit dead letters", p.Count-p.Edited
	}
	p.Phrase = purgePhrase(p.Count)
	status := http.StatusOK
	if rejected != nil {
		p.Problem = v.problem(rejected)
		status = p.Problem.Status
	}
	return v.renderStatus(status, "confirm", "deadletters", title, p)
}

func purgePhrase(count int64) string { return "purge " + strconv.FormatInt(count, 10) }

func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// confirmedSelection reads the posted confirmation. A filter must end at the time of the count, so that it cannot cover messages that have
// failed since, including those that another operator has just resubmitted.
func (v *visit) confirmedSelection() (s bulkSelection, err error) {
	if v.selectsItems() {
		s, err = v.itemSelection()
	} else {
		var q deadLetterQuery
		if q, _, err = v.deadLetterQuery(); err == nil && q.filter.Until.IsZero() {
			err = broker.ErrInvalid.With("the confirmation has no end time: reload its page")
		}
		s = bulkSelection{byPath: map[string]int64{}, filter: q.filter}
		for _, path := range q.paths {
			s.byPath[path] = 0
		}
	}
	for path := range s.byPath {
		err = cmp.Or(err, v.checkManages(path))
	}
	return s, err
}

func (v *visit) rate() (float64, error) {
	text := strings.TrimSuffix(strings.TrimSpace(v.Param("rate")), "/s")
	if text == "" {
		return 0, nil
	}
	rate, err := strconv.ParseFloat(text, 64)
	if err != nil || !(rate >= 0.1 && rate <= 1e6) {
		return 0, broker.ErrInvalid.With("the rate must be between 0.1 and 1,000,000 messages per second, or empty for no limit; got %.40q", text)
	}
	return rate, nil
}

func startResubmit(v *visit) error {
	s, err := v.confirmedSelection()
	if err != nil {
		return err
	}
	rate, err := v.rate()
	if err != nil {
		return v.renderConfirmation(false, err)
	}
	for path := range s.byPath { // the job checks again when it reaches the path, and reports other errors
		if err := v.admin.AuthorizeResubmit(v.ctx, *v.user, path, s.numbers[path]...); broker.KindOf(err) == broker.ErrorForbidden {
			return err
		}
	}
	h, user := v.Handler, v.user
	return v.startJob(&job{paths: s.paths(), rate: rate}, func(ctx context.Context, j *job, path string) error {
		if err := h.admin.AuthorizeResubmit(ctx, *user, path, s.numbers[path]...); err != nil {
			return err
		}
		if s.numbers != nil {
			return h.resubmitNumbers(ctx, j, path, s.numbers[path])
		}
		planned, err := h.admin.PlanResubmit(ctx, path, s.filter)
		if err != nil || planned.Letters == 0 {
			return err
		}
		return h.runResubmit(ctx, j, &planned)
	})
}

func (h *Handler) runResubmit(ctx context.Context, j *job, stored *api.ResubmitJob) error {
	j.adopt(stored.Name)
	_, err := h.admin.RunResubmit(ctx, stored, api.ResubmitOptions{Rate: j.rate, Each: func(r api.Resubmitted) { j.record(stored.Path, r) }})
	return err
}

// resubmitNumbers paces itself in quarters of a second, as a stored job does.
func (h *Handler) resubmitNumbers(ctx context.Context, j *job, path string, seqs []int64) error {
	batch := len(seqs)
	if j.rate > 0 {
		batch = max(1, int(j.rate/4))
	}
	slices.Sort(seqs)
	var pause time.Duration
	for chunk := range slices.Chunk(seqs, batch) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		results, err := h.admin.Resubmit(ctx, api.ResubmitRequest{Path: path, SequenceNumbers: chunk})
		for _, r := range results {
			j.record(path, r)
		}
		if err != nil {
			return err
		}
		if j.rate > 0 {
			pause = time.Duration(float64(len(chunk)) / j.rate * float64(time.Second))
		}
	}
	return nil
}

func startPurge(v *visit) error {
	s, err := v.confirmedSelection()
	if err != nil {
		return err
	}
	count, err := v.number("count")
	if err != nil {
		return err
	}
	if phrase := purgePhrase(count); strings.TrimSpace(v.Param("confirm")) != phrase {
		return v.renderConfirmation(true, broker.ErrInvalid.With("nothing was deleted: type %q to confirm", phrase))
	}
	h := v.Handler
	return v.startJob(&job{paths: s.paths(), purge: true}, func(ctx context.Context, j *job, path string) error {
		if s.numbers != nil {
			for _, seq := range s.numbers[path] {
				if err := ctx.Err(); err != nil {
					return err
				}
				_, err := h.admin.DeleteMessage(ctx, path, seq)
				j.record(path, api.Resubmitted{DeadLetter: seq, Err: err})
			}
			return nil
		}
		plan, err := h.admin.PlanPurge(ctx, api.PurgeRequest{Path: path, Filter: s.filter})
		if err != nil {
			return err
		}
		purged, err := h.admin.Purge(ctx, plan)
		j.update(func(p *jobProgress) { p.Done += purged.Purged })
		return err
	})
}

// resumeJob continues a bulk resubmit stored in Redis, even if another client started it.
func resumeJob(v *visit) error {
	path := v.Param("path")
	rate, err := v.rate()
	if err = cmp.Or(err, v.admin.AuthorizeResubmit(v.ctx, *v.user, path)); err != nil {
		return err
	}
	h, name := v.Handler, v.Param("job")
	return v.startJob(&job{paths: []string{path}, rate: rate}, func(ctx context.Context, j *job, path string) error {
		stored, err := h.admin.ResubmitJobs(ctx, path)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(stored, func(s api.ResubmitJob) bool { return s.Name == name })
		if i < 0 {
			return broker.ErrJobElsewhere.With("the resubmit %s has already finished", name)
		}
		return h.runResubmit(ctx, j, &stored[i])
	})
}
