package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

// defaultJobWait stays below the read timeout of common proxies.
const defaultJobWait = 20 * time.Second

type runJobInput struct {
	Rate param.Rate     `query:"rate" doc:"Such as 50/s or 100/m; default unlimited"`
	Wait param.Duration `query:"wait" blank:"ok" doc:"How long this request works on the job; default 20s, at most 5m"`
}

type startJobInput struct {
	param.Filter
	Rate   param.Rate     `query:"rate" doc:"Such as 50/s or 100/m; default unlimited"`
	Wait   param.Duration `query:"wait" blank:"ok" doc:"How long this request works on the job; default 20s, at most 5m"`
	DryRun bool           `query:"dry_run" doc:"Only count the dead letters"`
}

// jobProgress is a resubmit job after a request has worked on it.
type jobProgress struct {
	Job     string `json:"job"`
	Done    bool   `json:"done"`
	Letters int64  `json:"dead_letters" doc:"How many the job selects"`
	Moved   int64  `json:"resubmitted"`
	Refused int64  `json:"refused"`

	Partial api.PartialMatches `json:"partial_matches,omitzero" doc:"Dead letters that are left, because they have the text only inside a longer word"`
}

func (h *Handler) jobRoutes() {
	g := group{h, "dead letters"}
	const jobs = " /v1/queues/{queue}/resubmit-jobs"
	unfinished := map[int]string{http.StatusAccepted: "The job is not finished: resume it"}
	add(g, "GET"+jobs, route{id: "listResubmitJobs", summary: "List unfinished resubmit jobs", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (list[api.ResubmitJob], error) {
			return listOf(h.admin.ResubmitJobs(ctx, c.deadLetters()))
		})
	add(g, "POST"+jobs, route{
		id: "startResubmitJob", summary: "Resubmit all dead letters, or those of a filter", need: api.PermissionOperate, scope: scopeEntity, waits: true, also: unfinished,
		description: "A job runs only while a request works on it. Its filter and position stay in Redis for a week, so any host or the command line can resume it.",
	}, h.startJob)
	add(g, "POST"+jobs+"/{job}/resume", route{
		id: "resumeResubmitJob", summary: "Continue a resubmit job", need: api.PermissionOperate, scope: scopeEntity, waits: true, also: unfinished,
	}, h.resumeJob)
}

func (h *Handler) startJob(ctx context.Context, c *call, in *startJobInput) (jobProgress, error) {
	job, err := h.admin.PlanResubmit(ctx, c.deadLetters(), in.API())
	if err != nil || in.DryRun {
		return jobProgress{Letters: job.Letters, Partial: job.Partial}, err
	}
	return h.runJob(ctx, c, &job, &runJobInput{in.Rate, in.Wait})
}

func (h *Handler) resumeJob(ctx context.Context, c *call, in *runJobInput) (jobProgress, error) {
	if err := h.admin.AuthorizeResubmit(ctx, c.principal, c.deadLetters()); err != nil { // 403 before 404
		return jobProgress{}, err
	}
	jobs, err := h.admin.ResubmitJobs(ctx, c.deadLetters())
	if err != nil {
		return jobProgress{}, err
	}
	i := slices.IndexFunc(jobs, func(job api.ResubmitJob) bool { return job.Name == c.param("job") })
	if i < 0 {
		return jobProgress{}, newProblem(http.StatusNotFound, "JobNotFound", "the queue has no such job: it has finished, or was idle for a week")
	}
	return h.runJob(ctx, c, &jobs[i], in)
}

// runJob works on job until it is done, the wait is over or the host drains. It stops only right after a step, so the job is stored by then,
// and its counts are exact.
func (h *Handler) runJob(ctx context.Context, c *call, job *api.ResubmitJob, in *runJobInput) (jobProgress, error) {
	wait, err := waitOf(in.Wait, defaultJobWait)
	if err != nil {
		return jobProgress{}, err
	}
	partial := job.Partial // the run replaces job with the stored one
	run, pause := context.WithCancel(ctx)
	defer pause()
	deadline := time.Now().Add(wait)
	_, err = h.admin.RunResubmit(run, job, api.ResubmitOptions{Rate: in.Rate.PerSecond, Each: func(api.Resubmitted) {
		if time.Now().After(deadline) || h.draining.Err() != nil {
			pause()
		}
	}})
	progress := jobProgress{job.Name, err == nil, job.Letters, job.Moved, job.Refused, partial}
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		c.respondWith, err = http.StatusAccepted, nil
	}
	return progress, err
}
