package console

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"

	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

type rerunPage struct {
	api.RerunPlan
	Earlier, Later int // kept and repeated entries that the page leaves out
	Problem        *problem

	Input        string // the content of the form
	Base64       bool
	Diff         []view.DiffLine
	InputWarning string
	Reviewed     string // identifies the corrected input that Diff shows

	job     api.Job
	options api.RerunOptions
}

// planRerun reads the form. The idempotency key comes from there, so that two posts at once start one job.
func (v *visit) planRerun() (*rerunPage, error) {
	job, err := v.admin.Job(v.ctx, v.requestedJob())
	if err != nil {
		return nil, err
	}
	p := &rerunPage{job: job, options: api.RerunOptions{From: v.Param("step"), Key: v.Param("key")}}
	var rejected error
	if *job.InputKept {
		rejected = v.readCorrection(p, job.Stored.Input.Body)
	}
	if p.RerunPlan, err = v.admin.PlanRerun(v.ctx, job.JobRef, p.options); rejected != nil && err == nil {
		p.Problem = v.problem(rejected)
	}
	return p, err
}

func (v *visit) readCorrection(p *rerunPage, original []byte) error {
	if p.Input, p.Base64 = editableText(original); !v.r.PostForm.Has("input") {
		return nil
	}
	p.Input = unixLines(v.Param("input"))
	input, err := editedBody(p.Input, p.Base64, original)
	if err == nil && !bytes.Equal(input, original) {
		p.options.Input, p.Reviewed = &input, fmt.Sprintf("%x", sha256.Sum256(input))
		p.Diff, p.InputWarning = diffBodies(original, input, p.Base64)
	}
	return err
}

// SeenRerun is the uid of the job's latest rerun, which the user confirms along with the plan.
func (p *rerunPage) SeenRerun() string { return p.job.RerunAs }

func (v *visit) renderRerun(p *rerunPage) error {
	p.Earlier, p.Later = max(len(p.Kept)-shownSteps, 0), max(len(p.Repeated)-shownSteps, 0)
	p.Kept, p.Repeated = p.Kept[p.Earlier:], p.Repeated[:len(p.Repeated)-p.Later]
	status := http.StatusOK
	if p.Problem != nil {
		status = p.Problem.Status
	}
	return v.renderStatus(status, "rerun", "jobs", "Rerun job "+p.ID, p)
}

func confirmRerun(v *visit) error {
	p, err := v.planRerun()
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
	p, err := v.planRerun()
	if err != nil {
		return err
	}
	if p.SeenRerun() != v.Param("seen") {
		p.Problem = v.problem(broker.ErrJobStatus.With("the job was rerun after this page was loaded, so nothing more was started; check the plan again"))
	}
	if p.Problem != nil || p.Reviewed != v.Param("reviewed") {
		return v.renderRerun(p)
	}
	job, err := v.admin.RerunJob(v.ctx, v.requestedJob(), p.options)
	if err != nil {
		p.Problem = v.problem(err)
		return v.renderRerun(p)
	}
	return v.done(v.jobURL(job.Queue, job.ID, job.UID), "The job has started again.")
}
