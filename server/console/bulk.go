package console

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// bulkPatience is how long a request waits for its bulk action, so that a small one is shown finished.
const bulkPatience = 300 * time.Millisecond

func (v *visit) rate() (float64, error) {
	if strings.TrimSpace(v.Param("rate")) == "" {
		return 0, nil
	}
	rate, err := convert.ParseRate(v.Param("rate"))
	if err != nil {
		return 0, broker.ErrInvalid.With("the rate %v; leave it empty for no limit", err)
	}
	return rate, nil
}

// startBulk takes the action's id from the form, so that posting it twice starts one action.
func (v *visit) startBulk(req api.BulkRequest) (err error) {
	if req.ID = v.Param("id"); req.ID == "" {
		return broker.ErrInvalid.With("the form has no id: reload its page")
	}
	if req.Expected, err = v.number("count"); err != nil {
		return err
	}
	return v.runBulk(v.admin.StartBulkAction(v.ctx, req))
}

// bulkOperations has the HTTP API's name for each route that runs an action.
var bulkOperations = map[string]string{
	"/deadletters/resubmit": "startBulkResubmit", "/deadletters/purge": "startBulkPurge", "/jobs/bulk": "startBulkJobs", "/job/resume": "resumeBulkAction",
}

// runBulk runs an action beyond the request, but not beyond the user's token, and redirects to its page.
func (v *visit) runBulk(action api.BulkAction, run func(context.Context) api.BulkAction, err error) error {
	if err != nil {
		return err
	}
	v.record(bulkOperations[v.r.URL.Path], action.Queue, v.url("job", "id", action.ID))
	h, done := v.Handler, make(chan struct{})
	ctx, cancel := h.background.life, func() {}
	if !v.local {
		ctx, cancel = h.admin.WhileAuthenticated(ctx, v.credential)
	}
	h.background.spawn(func() {
		defer close(done)
		defer cancel()
		run(ctx)
		h.invalidate()
	})
	select {
	case <-done:
	case <-time.After(bulkPatience):
	}
	return v.redirect(v.url("job", "id", action.ID))
}

// resumeBulk continues a bulk action, or with the parameter "path" a resubmit job that any client has left unfinished.
func resumeBulk(v *visit) error {
	if v.Param("path") == "" {
		return v.runBulk(v.admin.ResumeBulkAction(v.ctx, v.Param("id")))
	}
	rate, err := v.rate()
	if err != nil {
		return err
	}
	if v.Param("job") == "" { // it would resubmit the whole queue
		return broker.ErrInvalid.With("the form names no resubmit: reload its page")
	}
	return v.startBulk(api.BulkRequest{Queue: v.Param("path"), Job: v.Param("job"), Rate: rate})
}

func cancelBulk(v *visit) error {
	action, err := v.admin.CancelBulkAction(v.ctx, v.Param("id"))
	if err != nil {
		return err
	}
	page := v.url("job", "id", action.ID)
	v.record("cancelBulkAction", action.Queue, page)
	return v.redirect(page)
}

type bulkActionPage struct {
	api.BulkAction
	Outcomes []outcome
}

// outcome is what became of a resubmitted message.
type outcome struct {
	api.BulkResubmitted
	Outcome, Tone, Error string
}

func showBulkAction(v *visit) error {
	action, err := v.admin.BulkAction(v.ctx, v.Param("id"))
	if err != nil {
		return err
	}
	p := bulkActionPage{action, make([]outcome, len(action.Sample))}
	for i, m := range action.Sample {
		if p.Outcomes[i], err = v.follow(m); err != nil {
			return err
		}
	}
	return v.render("bulkaction", "bulk", capitalized(action.Action), p)
}

func capitalized(word string) string {
	first := min(len(word), 1)
	return strings.ToUpper(word[:first]) + word[first:]
}

// follow finds out what became of a resubmitted message. While it is in the queue, nothing is known but that it was resubmitted.
func (v *visit) follow(r api.BulkResubmitted) (outcome, error) {
	m, err := v.admin.Message(v.ctx, r.Queue, r.SequenceNumber)
	if err == nil {
		return outcome{r, "resubmitted", "info", english.Truncate(m.LastError, 300)}, nil
	}
	if broker.KindOf(err) == broker.ErrorNotFound {
		m, err = v.admin.DeadLetter(v.ctx, r.Queue, r.SequenceNumber)
	}
	switch {
	case err == nil:
		return outcome{r, "dead-lettered again", "bad", english.Truncate(convert.DeadLetterError(m.Stored.Dead), 300)}, nil
	case broker.KindOf(err) == broker.ErrorNotFound:
		return outcome{r, "left the queue", "ok", ""}, nil
	}
	return outcome{}, err
}

// maxCheckedPaths bounds how many dead-letter queues are checked for unfinished resubmit jobs.
const maxCheckedPaths = 100

type bulkActionsPage struct {
	Actions    []api.BulkAction
	Unfinished []api.ResubmitJob // that no running action works on
	Unchecked  int
}

func showBulkActions(v *visit, s *snapshot) (err error) {
	var p bulkActionsPage
	if p.Actions, err = v.admin.BulkActions(v.ctx); err != nil {
		return err
	}
	paths := slices.SortedFunc(slices.Values(v.deadLetterPaths(s, "")), largestFirst)
	p.Unchecked = max(len(paths)-maxCheckedPaths, 0)
	for _, path := range paths[:len(paths)-p.Unchecked] {
		jobs, err := v.admin.ResubmitJobs(v.ctx, path.Path)
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound {
			return err
		}
		for _, job := range jobs {
			if !slices.ContainsFunc(p.Actions, func(a api.BulkAction) bool { return a.Status == api.BulkRunning && a.Job == job.Name }) {
				p.Unfinished = append(p.Unfinished, job)
			}
		}
	}
	return v.render("bulkactions", "bulk", "Bulk actions", p)
}
