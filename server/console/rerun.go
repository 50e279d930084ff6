package console

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/server/console/internal/view"
)

type rerunPage struct {
	api.RerunPlan
	KeptRows, RepeatedRows []timelineRow
	Earlier, Later         int // kept and repeated rows that the page leaves out
	HasMoreChildSteps      bool

	Input        string // the content of the form
	Base64       bool
	Diff         []view.DiffLine
	InputWarning string
	Reviewed     string // identifies the corrected input that Diff shows

	SeenRerun string // the uid of the job's latest rerun, which the user confirms along with the plan
	options   api.RerunOptions
}

// planRerun reads the form. The idempotency key comes from there, so that two posts at once start one job.
func (v *visit) planRerun(job api.Job) (*rerunPage, error) {
	p := &rerunPage{SeenRerun: job.RerunAs, options: api.RerunOptions{From: v.Param("step"), Key: v.Param("key")}}
	if *job.InputKept {
		original := job.Stored.Input.Body
		p.Input, p.Base64 = editableText(original)
		p.Input = v.Typed("queue/job/rerun", "input", p.Input)
		if err := p.correct(original); err != nil && !v.isReturning {
			return nil, err
		}
	}
	var err error
	if p.RerunPlan, err = v.admin.PlanRerun(v.ctx, job.JobRef, p.options); err != nil && v.isReturning { // the input may be the cause
		p.Reviewed, p.Diff = "", nil
		p.RerunPlan, err = v.admin.PlanRerun(v.ctx, job.JobRef, api.RerunOptions{From: p.options.From})
	}
	return p, err
}

// correct takes the content of the form as the input, unless it is the original.
func (p *rerunPage) correct(original []byte) error {
	input, err := editedBody(p.Input, p.Base64, original)
	if err == nil && !bytes.Equal(input, original) {
		p.options.Input, p.Reviewed = &input, fmt.Sprintf("%x", sha256.Sum256(input))
		p.Diff, p.InputWarning = diffBodies(original, input, p.Base64)
	}
	return err
}

func foldedRows(steps []api.JobStep) (rows []timelineRow) {
	for _, row := range jobview.Fold(steps, -1) {
		rows = append(rows, newTimelineRow(row, -1))
	}
	return rows
}

func (v *visit) renderRerun(p *rerunPage) error {
	kept, repeated := foldedRows(p.Kept), foldedRows(p.Repeated)
	p.Earlier, p.Later = max(len(kept)-shownSteps, 0), max(len(repeated)-shownSteps, 0)
	p.KeptRows, p.RepeatedRows = kept[p.Earlier:], repeated[:len(repeated)-p.Later]
	if p.HasMoreChildSteps = len(p.ChildSteps) > shownChildSteps; p.HasMoreChildSteps {
		p.ChildSteps = p.ChildSteps[:shownChildSteps]
	}
	return v.render("rerun", "jobs", "Rerun job "+p.ID, p)
}

func confirmRerun(v *visit, job api.Job) error {
	p, err := v.planRerun(job)
	if err != nil {
		return err
	}
	return v.renderRerun(p)
}

// rerunJob starts the job only if the user has seen its latest rerun, and the diff of a corrected input.
func rerunJob(v *visit) error {
	if v.r.PostForm.Has("input") {
		if err := v.user.Check(api.PermissionManage, v.Param("name")); err != nil {
			return err
		}
	}
	old, err := v.job()
	if err != nil {
		return err
	}
	if old.RerunAs != v.Param("seen") { // a double click, or somebody else was faster
		return broker.ErrJobStatus.With("the job was already rerun, so nothing more was started")
	}
	p, err := v.planRerun(old)
	if err != nil {
		return err
	}
	if v.Param("preview") != "" || p.Reviewed != v.Param("reviewed") {
		return v.renderRerun(p)
	}
	job, err := v.admin.RerunJob(v.ctx, old.JobRef, p.options)
	if err != nil {
		return err
	}
	return v.done(v.jobURL(job.Queue, job.ID, job.UID), "The job has started again.")
}
