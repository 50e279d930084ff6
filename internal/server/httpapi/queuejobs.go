package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
	"parley/internal/text/usertext"
)

const (
	defaultJobPoll = 30 * time.Second
	// lastEventSuffix marks the id of a stream's last event, so that an EventSource that reconnects is told to stop.
	lastEventSuffix = ".done"
)

type listJobsInput struct {
	param.Page
	Status string `query:"status" enum:"scheduled,queued,running,retrying,waiting,completed,failed,cancelled" doc:"Only jobs with this status"`
}

type getJobInput struct {
	param.Job
	Steps bool `query:"steps" doc:"Add the timeline of a workflow"`
}

type stepResultInput struct {
	param.Job
	Force bool `query:"force" doc:"Go on even if the step's SQL or messages were rolled back"`
}

type cancelJobInput struct {
	param.Job
	Force bool `query:"force" doc:"Skip the undo steps of a workflow. It needs the role manage"`
}

type waitJobInput struct {
	param.Job
	Wait param.Duration `query:"wait" doc:"How long to wait for the job to end; default 30s, at most 5m"`
}

type streamJobInput struct {
	param.Job
	LastEventID string `header:"Last-Event-ID" doc:"EventSource sends it when it reconnects, and so stays with the same job"`
}

func (c *call) job(uid string) api.JobRef {
	return api.JobRef{Queue: c.entity(), ID: c.param("job_id"), UID: uid}
}

// queueJobRoutes are those of job queues. The resubmit jobs of jobRoutes are unrelated.
func (h *Handler) queueJobRoutes() {
	g := group{h, "jobs"}
	const jobs, job = " /v1/queues/{queue}/jobs", " /v1/queues/{queue}/jobs/{job_id}"
	add(g, "POST"+jobs, route{
		id: "startJob", summary: "Start a job", need: api.PermissionSend, scope: scopeEntity, status: http.StatusCreated,
		description: "The body is the job's input, and Parley-Message-Id its id. Location names the job.",
		also:        map[int]string{http.StatusOK: "Nothing was started, because this job has the id"},
		rawBody:     anyBody, headers: append(messageParameters("Parley-Session-Id", "Parley-Ttl"), debounceHeader, priorityHeader, keyHeader, windowHeader),

		selectingHeaders: []string{"Parley-Message-Id"},
	}, h.startQueueJob)
	add(g, "GET"+jobs, route{id: "listJobs", summary: "List jobs without their results, newest first", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, in *listJobsInput) (api.JobPage, error) {
			return h.admin.Jobs(ctx, api.JobsRequest{Queue: c.entity(), Status: broker.JobStatus(in.Status), Cursor: in.Cursor, Max: in.Limit})
		})
	add(g, "GET"+job, route{id: "getJob", summary: "Show a job", need: api.PermissionRead, orOwner: true, scope: scopeEntity},
		func(ctx context.Context, c *call, in *getJobInput) (api.Job, error) {
			if in.Steps {
				return h.admin.JobWithSteps(ctx, c.job(in.UID))
			}
			return h.admin.Job(ctx, c.job(in.UID))
		})
	add(g, "GET"+job+"/wait", route{
		id: "waitForJob", summary: "Wait for a job to end", need: api.PermissionRead, orOwner: true, scope: scopeEntity, waits: true,
		description: "A long poll. The status is 200 once the job is completed, failed or cancelled.",
		also:        map[int]string{http.StatusAccepted: "The job has not ended; ask again with its uid"},
	}, h.waitForJob)
	h.jobStreamRoute(g, "GET"+job+"/stream")
	h.jobSearchRoutes(g)
	h.jobOutputRoutes(g)
	add(g, "POST"+job+"/cancel", route{
		id: "cancelJob", summary: "Cancel a job", need: api.PermissionOperate, orOwner: true, scope: scopeEntity,
		also: map[int]string{http.StatusAccepted: "The cancel stands, but the job has not ended within 3 s"},
	}, func(ctx context.Context, c *call, in *cancelJobInput) (api.Job, error) {
		cancel := h.admin.CancelJob
		if in.Force {
			cancel = h.admin.ForceCancelJob
		}
		cancelled, err := cancel(ctx, c.job(in.UID))
		return c.acceptedUnlessDone(cancelled), err
	})
	add(g, "POST"+job+"/signals/{name}", route{
		id: "signalJob", summary: "Send a signal to a workflow", need: api.PermissionOperate, orOwner: true, scope: scopeEntity, status: http.StatusAccepted,
		description: "The body is the signal's value: JSON, or empty. The workflow keeps it until it awaits that name.",
		rawBody:     anyBody, headers: []*huma.Param{headerParameter(keyHeader.Name, "A second signal with this name and key is dropped")},
	}, func(ctx context.Context, c *call, in *param.Job) (api.Job, error) {
		key, err := c.idempotencyKey()
		if err != nil {
			return api.Job{}, err
		}
		signal := api.Signal{Name: c.param("name"), Body: c.body, Key: key, Traceparent: c.r.Header.Get("Traceparent")}
		return h.admin.SignalJob(ctx, c.job(in.UID), signal)
	})
	add(g, "POST"+job+"/signals/{name}/start", route{
		id: "startAndSignalJob", summary: "Start a job unless it exists, and signal it", need: api.PermissionSend, scope: scopeEntity, status: http.StatusCreated,
		description: "Both happen in one atomic step. A token with the role send can signal only a job that it started.",
		also:        map[int]string{http.StatusOK: "An unfinished job has the id, and got the signal"},
		rawBody:     map[string]*huma.Schema{"application/json": schemaOf[startAndSignalRequest](h)},
		headers:     append(messageParameters("Parley-Message-Id", "Parley-Session-Id", "Parley-Ttl"), priorityHeader, keyHeader, windowHeader),
	}, h.startAndSignalJob)
	add(g, "POST"+job+"/retry", route{id: "retryJob", summary: "Resubmit a failed job, or end the backoff of a retrying one", need: api.PermissionOperate, scope: scopeEntity},
		func(ctx context.Context, c *call, in *param.Job) (api.Job, error) {
			return h.admin.RetryJob(ctx, c.job(in.UID))
		})
	add(g, "POST"+job+"/step-result", route{
		id: "supplyStepResult", summary: "Retry a workflow whose step has run, but whose result could not be stored", need: api.PermissionManage, scope: scopeEntity,
		description: "The body is the step's result, as JSON. The step does not run again.", rawBody: anyBody,
	}, func(ctx context.Context, c *call, in *stepResultInput) (api.Job, error) {
		if in.Force {
			return h.admin.ForceStepResult(ctx, c.job(in.UID), c.body)
		}
		return h.admin.SupplyStepResult(ctx, c.job(in.UID), c.body)
	})

	const lock = "POST /v1/queues/{queue}/locks/{lock_token}/"
	add(g, lock+"result", route{id: "completeJob", summary: "Complete a received job, with the body as its result", need: api.PermissionListen, scope: scopeEntity, rawBody: anyBody},
		func(ctx context.Context, c *call, _ *none) (api.Settled, error) {
			return h.settle(ctx, c, api.Settlement{Action: api.ActionComplete, Result: append([]byte{}, c.body...), ResultType: c.r.Header.Get("Content-Type")})
		})
	add(g, lock+"progress", route{
		id: "reportProgress", summary: "Store the body as a received job's progress, and renew its lock", need: api.PermissionListen, scope: scopeEntity, rawBody: anyBody,
		description: "Like renew, it fails with JobCancelled once the job is cancelled. Then stop working on it, and abandon its message.",
	}, func(ctx context.Context, c *call, _ *none) (api.Settled, error) {
		return h.admin.RenewWithProgress(ctx, c.entity(), c.param("lock_token"), c.body)
	})
}

func (c *call) acceptedUnlessDone(job api.Job) api.Job {
	if !job.Status.Done() {
		c.respondWith = http.StatusAccepted
	}
	return job
}

func (h *Handler) startQueueJob(ctx context.Context, c *call, _ *none) (api.Job, error) {
	m, err := c.message()
	if err != nil {
		return api.Job{}, err
	}
	return h.startJobWith(ctx, c, m, nil)
}

type startAndSignalRequest struct {
	Input json.RawMessage `json:"input,omitempty" doc:"The job's input, if it is started"`
	Value json.RawMessage `json:"value,omitempty" doc:"The signal's value"`
}

// startAndSignalField rejects unknown fields. A json.Decoder could too, but it buffers the body several times over.
type startAndSignalField string

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *startAndSignalField) UnmarshalText(name []byte) error {
	if string(name) != "input" && string(name) != "value" {
		return invalid("unknown field")
	}
	*f = startAndSignalField(name)
	return nil
}

// bodyPart is a json.RawMessage that shares the memory of the request's body.
type bodyPart []byte

// UnmarshalJSON implements json.Unmarshaler.
func (p *bodyPart) UnmarshalJSON(value []byte) error {
	*p = value
	return nil
}

func (h *Handler) startAndSignalJob(ctx context.Context, c *call, _ *none) (api.Job, error) {
	m, err := c.message()
	if err != nil {
		return api.Job{}, err
	}
	var request map[startAndSignalField]bodyPart
	if body := usertext.TrimMark(c.body); len(body) > 0 && json.Unmarshal(body, &request) != nil {
		return api.Job{}, invalid(`the body must be one JSON object such as {"input": {"cart": 7}, "value": "lamp"}; both fields are optional`)
	}
	m.MessageID, m.Body, m.ContentType = c.param("job_id"), request["input"], ""
	if request["input"] != nil {
		m.ContentType = "application/json"
	}
	return h.startJobWith(ctx, c, m, &api.Signal{Name: c.param("name"), Body: []byte(request["value"])})
}

func (h *Handler) startJobWith(ctx context.Context, c *call, m api.Outgoing, signal *api.Signal) (api.Job, error) {
	opt, err := c.sendOptions(api.SendOptions{})
	if err != nil {
		return api.Job{}, err
	}
	opt.Signal = signal
	job, err := h.admin.StartJobWith(ctx, c.entity(), opt, m)
	if err = c.noteSend(opt, job.Replayed, err); err != nil {
		return api.Job{}, err
	}
	if job.Duplicate {
		c.respondWith = http.StatusOK
	}
	c.Header().Set("Location", "/v1/queues/"+escapeSegment(job.Queue)+"/jobs/"+escapeSegment(job.ID)+"?uid="+url.QueryEscape(job.UID))
	return job, nil
}

func (h *Handler) waitForJob(ctx context.Context, c *call, in *waitJobInput) (api.Job, error) {
	wait, err := waitOf(in.Wait, defaultJobPoll)
	if err != nil {
		return api.Job{}, err
	}
	job, err := h.admin.Job(ctx, c.job(in.UID))
	job.Input, job.InputBase64, job.InputKept = nil, nil, nil // as when it had to wait
	if err != nil || job.Status.Done() {
		return job, err
	}
	poll, cancel := h.untilDrained(ctx)
	defer cancel()
	poll, stop := context.WithTimeout(poll, wait)
	defer stop()
	switch last, err := h.client.WaitJob(poll, job.JobRef); {
	case ctx.Err() != nil: // the client has gone, or its token was revoked
		return api.Job{}, ctx.Err()
	case err != nil && poll.Err() == nil:
		return api.Job{}, err
	case last.Status != "":
		job = last
	}
	return c.acceptedUnlessDone(job), nil
}

func (h *Handler) jobStreamRoute(g group, pattern string) {
	addStream(g, pattern, route{
		id: "streamJob", summary: "Follow a job as server-sent events", need: api.PermissionRead, orOwner: true, scope: scopeEntity,
		description: "Each event has a Job as its data: first the job as it is, then each change. The stream ends when the job does.",
		also:        map[int]string{http.StatusNoContent: "Last-Event-ID is that of the job's last event"},
	}, func(ctx context.Context, c *call, in *streamJobInput) (func(huma.Context), error) {
		uid, ended := strings.CutSuffix(in.LastEventID, lastEventSuffix)
		job, err := h.admin.Job(ctx, c.job(cmp.Or(uid, in.UID)))
		if ended && job.Status.Done() {
			return func(huma.Context) { c.WriteHeader(http.StatusNoContent) }, err
		}
		return func(huma.Context) { h.streamJob(ctx, c, job) }, err
	})
}

func (h *Handler) streamJob(ctx context.Context, c *call, first api.Job) {
	ctx, s := h.openStream(ctx, c)
	defer s.close()
	changes := h.client.WatchJob(ctx, first.JobRef)
	if first.Archived {
		first.Input, first.InputBase64, first.InputKept = nil, nil, nil // as in a change
		changes = func(yield func(api.Job, error) bool) { yield(first, nil) }
	}
	for job, err := range changes {
		if err != nil { // the client reconnects, and then gets it with a status
			return
		}
		id := job.UID
		if job.Status.Done() {
			id += lastEventSuffix
		}
		if data, err := json.Marshal(job); err != nil || !s.write("retry: 1000\nid: "+eventID(id)+"\ndata: "+string(data)+"\n\n") {
			return
		}
	}
}
