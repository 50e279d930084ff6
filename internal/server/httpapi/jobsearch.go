package httpapi

import (
	"bytes"
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

type searchJobsInput struct {
	param.JobFilter
	param.Page
	Search string `query:"search" doc:"Words that must all occur, in any case, in the id, type, properties, input or errors"`
}

type previewJobsInput struct {
	param.JobFilter
	Search string `query:"search" doc:"As in searchJobs, but only whole words count; *word* also matches a part of one"`
	Action string `query:"action" required:"true" enum:"cancel,retry,rerun,forget" doc:"What to do to the jobs"`
}

type bulkJobsInput struct {
	param.JobFilter
	Search string     `query:"search" doc:"As in searchJobs, but only whole words count; *word* also matches a part of one"`
	Action string     `query:"action" required:"true" enum:"cancel,retry,rerun,forget" doc:"What to do to the jobs; forget needs the role manage"`
	Rate   param.Rate `query:"rate" doc:"Such as 50/s or 100/m; default unlimited"`
	All    bool       `query:"all" doc:"Needed if there is no queue and no filter"`
}

type planRerunInput struct {
	param.Job
	From string `query:"from" doc:"Keep the results of the workflow's steps before this one"`
}

type rerunJobInput struct {
	param.Job
	From         string `query:"from" doc:"Keep the results of the workflow's steps before this one"`
	ReplaceInput bool   `query:"replace_input" doc:"The body is the corrected input; needs the role manage"`
}

// jobSearchRoutes find jobs, and act on those that have been found.
func (h *Handler) jobSearchRoutes(g group) {
	add(g, "GET /v1/jobs", route{
		id: "searchJobs", summary: "Search the jobs of all queues, newest first", need: api.PermissionRead, scope: scopeHandler, waits: true,
		description: "One request examines a bounded number of jobs. Go on while there is a next_cursor, also after an empty page.",
	}, func(ctx context.Context, _ *call, in *searchJobsInput) (api.JobSearch, error) {
		return h.admin.SearchJobs(ctx, api.JobSearchRequest{Queue: in.Queue, Filter: in.API(), Words: in.Search, Cursor: in.Cursor, Max: in.Limit})
	})
	add(g, "GET /v1/jobs/bulk", route{
		id: "previewBulkJobs", summary: "Count the jobs that a bulk action would apply to", need: api.PermissionRead, scope: scopeHandler, waits: true,
	}, func(ctx context.Context, _ *call, in *previewJobsInput) (api.BulkJobsPreview, error) {
		return h.admin.PreviewBulkJobs(ctx, in.Queue, api.BulkJobsRequest{Action: in.Action, Filter: in.API(), Words: in.Search})
	})
	add(g, "POST /v1/jobs/bulk", route{
		id: "startBulkJobs", summary: "Start a bulk action on the jobs that a search finds", need: api.PermissionOperate, scope: scopeHandler,
		status: http.StatusAccepted,
	}, func(ctx context.Context, c *call, in *bulkJobsInput) (api.BulkAction, error) {
		jobs := &api.BulkJobsRequest{Action: in.Action, Filter: in.API(), Words: in.Search}
		return c.inBackground(h.admin.StartBulkAction(ctx, api.BulkRequest{Queue: in.Queue, Jobs: jobs, Rate: in.Rate.PerSecond, All: in.All}))
	})
	add(g, "POST /v1/queues/{queue}/jobs/{job_id}/forget", route{
		id: "forgetJob", summary: "Erase the finished jobs with this id, or the one with the uid, from Redis and the history", need: api.PermissionManage, scope: scopeEntity,
	}, func(ctx context.Context, c *call, in *param.Job) (api.ForgottenJobs, error) {
		return h.admin.ForgetJob(ctx, c.job(in.UID))
	})
	add(g, "GET /v1/queues/{queue}/jobs/{job_id}/rerun", route{
		id: "planRerun", summary: "Show what a rerun would keep and repeat, and its risks", need: api.PermissionRead, scope: scopeEntity,
	}, func(ctx context.Context, c *call, in *planRerunInput) (api.RerunPlan, error) {
		return h.admin.PlanRerun(ctx, c.job(in.UID), api.RerunOptions{From: in.From})
	})
	add(g, "POST /v1/queues/{queue}/jobs/{job_id}/rerun", route{
		id: "rerunJob", summary: "Start a job that has ended again, from its kept input", need: api.PermissionOperate, scope: scopeEntity,
		status: http.StatusCreated, rawBody: anyBody,
		headers: []*huma.Param{headerParameter(keyHeader.Name, "With uid: a repeat with this key starts nothing")},
	}, func(ctx context.Context, c *call, in *rerunJobInput) (api.Job, error) {
		key, err := c.idempotencyKey()
		if err != nil {
			return api.Job{}, err
		}
		opt := api.RerunOptions{From: in.From, Key: key}
		if in.ReplaceInput {
			opt.Input = &c.body
		} else if !slices.Contains(emptyBodies, string(bytes.TrimSpace(c.body))) {
			return api.Job{}, invalid("the body would be ignored: add replace_input=true to make it the job's input, and put other parameters into the query")
		}
		return h.admin.RerunJob(ctx, c.job(in.UID), opt)
	})
}
