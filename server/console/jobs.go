package console

import (
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model/convert"
	"parley/server/console/internal/view"
)

type jobPage struct {
	jobRow
	View        view.Body // of the result
	MessagePath string    // where its message or dead letter is; "" once that is gone

	Unfinished, Cancellable, Forcible, Rerunnable bool

	timeline
	InputView   view.Body
	UnreadInput string              // why the input cannot be shown
	Notices     []string            // the job's other warnings
	Outputs     []api.PluginFailure // of the attempts that have failed since the last progress, newest first
}

func (v *visit) requestedJob() api.JobRef {
	return api.JobRef{Queue: v.Param("name"), ID: v.Param("id"), UID: v.Param("uid")}
}

func (v *visit) job() (api.Job, error) { return v.admin.Job(v.ctx, v.requestedJob()) }

func showJob(v *visit) error {
	ref := v.requestedJob()
	job, err := v.admin.JobWithSteps(v.ctx, ref)
	if err != nil {
		return err
	}
	if ref.UID == "" { // the uid keeps the page on this job when its id is used again
		return v.redirect(v.jobURL(job.Queue, job.ID, job.UID))
	}
	stored := job.Stored
	p := jobPage{jobRow: newJobRow(&job), View: view.NewBody(stored.Result, v.Param("view")), Unfinished: !job.Status.Done() || job.Cancelling}
	if stored.DeadLettered {
		p.MessagePath = convert.DeadLetterPath(job.Queue)
	} else if !job.Status.Done() && job.After == "" {
		p.MessagePath = job.Queue
	}
	p.Cancellable = !job.Cancelling && (!job.Status.Done() || stored.DeadLettered)
	p.Forcible = job.Version != "" && (job.Cancelling || stored.DeadLettered)
	if *job.InputKept {
		p.InputView, p.Rerunnable = view.NewBody(stored.Input.Body, v.Param("view")), job.Status.Done() && !stored.DeadLettered
	}
	if p.timeline, err = v.timelineOf(&job); err != nil {
		return err
	}
	if p.Outputs, err = v.admin.JobFailures(v.ctx, &job); err != nil {
		return err
	}
	slices.Reverse(p.Outputs)
	p.UnreadInput, p.Notices = jobview.SplitWarnings(&job)
	return v.render("job", "jobs", fmt.Sprintf("Job %s of %s", job.ID, job.Queue), p)
}

func downloadResult(v *visit, job api.Job) error {
	if job.Stored.Result == nil {
		return broker.ErrJobStatus.With("the job is %s, and has no result", job.Status)
	}
	return v.attach("result.bin", job.Stored.Result)
}

func downloadInput(v *visit, job api.Job) error {
	if unread, _ := jobview.SplitWarnings(&job); unread != "" {
		return broker.ErrDatabaseUnreachable.With("%s", unread)
	} else if !*job.InputKept {
		return broker.ErrJobStatus.With("no input was kept for the job")
	}
	return v.attach("input.bin", job.Stored.Input.Body)
}

func (v *visit) attach(name string, data []byte) error {
	v.w.Header().Set("Content-Type", "application/octet-stream")
	v.w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	_, _ = v.w.Write(data) // the browser has gone
	return nil
}

func cancelJob(v *visit) error {
	cancel := v.admin.CancelJob
	if v.Param("force") != "" {
		cancel = v.admin.ForceCancelJob
	}
	job, err := cancel(v.ctx, v.requestedJob())
	if err != nil {
		return err
	}
	text := "The job is " + string(job.Status) + "."
	if job.Cancelling {
		text = "The cancel is accepted. The job ends when its worker has stopped, and its undo steps have run."
	}
	return v.done(v.jobURL(job.Queue, job.ID, job.UID), text)
}

func signalJob(v *visit) error {
	signal := api.Signal{Name: v.Param("signal"), Body: []byte(strings.TrimSpace(v.Param("body")))}
	job, err := v.admin.SignalJob(v.ctx, v.requestedJob(), signal)
	if err != nil {
		return err
	}
	page := v.jobURL(job.Queue, job.ID, job.UID)
	v.record("signalJob", job.Queue, page)
	return v.done(page, "The signal is sent.")
}

func retryJob(v *visit) error {
	job, err := v.admin.RetryJob(v.ctx, v.requestedJob())
	if err != nil {
		return err
	}
	page := v.jobURL(job.Queue, job.ID, job.UID)
	v.record("retryJob", job.Queue, page)
	return v.done(page, "The job is back in the queue.")
}
