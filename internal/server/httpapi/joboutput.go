package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
)

type jobOutputInput struct {
	param.Job
	After string         `query:"after" doc:"The position of an event or a page; default: the start"`
	Wait  param.Duration `query:"wait" doc:"How long to wait for an event; default 0s, at most 5m"`
}

type streamOutputInput struct {
	param.Job
	After       string `query:"after" doc:"The position of an event or a page; default: the start"`
	LastEventID string `header:"Last-Event-ID" doc:"EventSource sends it when it reconnects. It overrides after"`
}

type appendOutputInput struct {
	Sequence int64  `query:"sequence" doc:"Required: 1 for the first chunk of this lock token, then 2 and so on. A repeat appends nothing"`
	Step     string `query:"step" blank:"ok" maxLength:"128" doc:"Of a workflow task: the step that writes"`
}

type outputAppended struct {
	Truncated bool `json:"is_truncated" doc:"The chunk was dropped, as the attempt's later ones will be"`
}

func (h *Handler) jobOutputRoutes(g group) {
	const output = "GET /v1/queues/{queue}/jobs/{job_id}/output"
	add(g, output, route{
		id: "getJobOutput", summary: "Read a page of a job's output", need: api.PermissionRead, orOwner: true, scope: scopeEntity, waits: true,
	}, h.getJobOutput)
	addStream(g, output+"/stream", route{
		id: "streamJobOutput", summary: "Follow a job's output as server-sent events", need: api.PermissionRead, orOwner: true, scope: scopeEntity,
		description: "Each event has a JobOutput as its data. The stream ends when the job does.",
		also:        map[int]string{http.StatusNoContent: "Last-Event-ID is that of the job's end"},
	}, h.streamJobOutput)
	add(g, "POST /v1/queues/{queue}/locks/{lock_token}/output", route{
		id: "appendJobOutput", summary: "Append the body to a received job's output", need: api.PermissionListen, scope: scopeEntity, rawBody: anyBody,
		description: "Append one chunk at a time, each of at most 256 KiB. It does not renew the lock.",
	}, func(ctx context.Context, c *call, in *appendOutputInput) (outputAppended, error) {
		truncated, err := h.admin.AppendJobOutput(ctx, c.entity(), c.param("lock_token"), broker.JobAppend{Sequence: in.Sequence, Chunk: c.body, Step: in.Step})
		return outputAppended{truncated}, err
	})
}

func (h *Handler) getJobOutput(ctx context.Context, c *call, in *jobOutputInput) (api.JobOutputPage, error) {
	wait, err := waitOf(in.Wait, 0)
	if err != nil {
		return api.JobOutputPage{}, err
	}
	poll, cancel := h.untilDrained(ctx)
	defer cancel()
	req := api.JobOutputRequest{JobRef: c.job(in.UID), After: in.After, Wait: wait}
	page, err := h.admin.JobOutput(poll, req)
	if isDraining := poll.Err() != nil && ctx.Err() == nil; err != nil && isDraining {
		req.Wait = 0
		return h.admin.JobOutput(ctx, req)
	}
	return page, err
}

func (h *Handler) streamJobOutput(ctx context.Context, c *call, in *streamOutputInput) (func(huma.Context), error) {
	after, sawEnd := strings.CutSuffix(cmp.Or(in.LastEventID, in.After), lastEventSuffix)
	first, err := h.admin.JobOutput(ctx, api.JobOutputRequest{JobRef: c.job(in.UID), After: after})
	if sawEnd && len(first.Events) == 1 && first.Events[0].Type == broker.OutputEnd {
		return func(huma.Context) { c.WriteHeader(http.StatusNoContent) }, err
	}
	return func(huma.Context) {
		ctx, s := h.openStream(ctx, c)
		defer s.close()
		if len(first.Events) == 0 { // this sends the headers, and keeps a client that reconnects with this job
			s.write("retry: 1000\nid: " + eventID(first.Position) + "\n\n")
		}
		for _, event := range first.Events {
			if !s.write(outputEvent(event)) || event.Type == broker.OutputEnd {
				return
			}
		}
		for event, err := range h.client.FollowJobOutput(ctx, c.job(""), first.Position) {
			if err != nil || !s.write(outputEvent(event)) { // the client reconnects, and then gets the error with a status
				return
			}
		}
	}, err
}

func outputEvent(event api.JobOutput) string {
	id := event.Position
	if event.Type == broker.OutputEnd {
		id += lastEventSuffix
	}
	data, _ := json.Marshal(event) // strings and numbers always encode
	return "retry: 1000\nid: " + eventID(id) + "\ndata: " + string(data) + "\n\n"
}
