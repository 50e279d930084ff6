package httpapi

import (
	"context"
	"net/http"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

type searchInput struct {
	param.Filter
	Queue string `query:"queue" doc:"Only this queue or dead-letter queue; default all in the token's scope"`
}

type bulkResubmitInput struct {
	param.Filter
	Queue string     `query:"queue" doc:"Only this queue or dead-letter queue; default all in the token's scope"`
	Rate  param.Rate `query:"rate" doc:"Such as 50/s or 100/m; default unlimited"`
	All   bool       `query:"all" doc:"Needed if there is no queue and no filter"`
}

type bulkPurgeInput struct {
	param.Filter
	Queue string `query:"queue" doc:"Only this queue or dead-letter queue; default all in the token's scope"`
	All   bool   `query:"all" doc:"Needed if there is no queue and no filter"`
}

func (h *Handler) bulkRoutes() {
	g := group{h, "dead letters"}
	add(g, "GET /v1/deadletters", route{id: "searchDeadLetters", summary: "Search the dead letters of all queues", need: api.PermissionRead, scope: scopeHandler, waits: true},
		func(ctx context.Context, _ *call, in *searchInput) (api.DeadLetterSearch, error) {
			return h.admin.SearchDeadLetters(ctx, api.DeadLetterSearchRequest{Queue: in.Queue, Filter: in.API()})
		})
	accepted := func(id, summary string) route {
		return route{id: id, summary: summary, need: api.PermissionOperate, scope: scopeHandler, status: http.StatusAccepted}
	}
	add(g, "POST /v1/deadletters/resubmit", accepted("startBulkResubmit", "Start a bulk action that resubmits what a search finds"),
		func(ctx context.Context, c *call, in *bulkResubmitInput) (api.BulkAction, error) {
			return c.inBackground(h.admin.StartBulkAction(ctx, api.BulkRequest{Queue: in.Queue, Filter: in.API(), Rate: in.Rate.PerSecond, All: in.All}))
		})
	purge := accepted("startBulkPurge", "Start a bulk action that deletes what a search finds")
	purge.need = api.PermissionManage
	add(g, "POST /v1/deadletters/purge", purge,
		func(ctx context.Context, c *call, in *bulkPurgeInput) (api.BulkAction, error) {
			return c.inBackground(h.admin.StartBulkAction(ctx, api.BulkRequest{Purge: true, Queue: in.Queue, Filter: in.API(), All: in.All}))
		})
	add(g, "GET /v1/bulk-actions", route{id: "listBulkActions", summary: "List recent bulk actions", need: api.PermissionRead, scope: scopeHandler},
		func(ctx context.Context, _ *call, _ *none) (list[api.BulkAction], error) {
			return listOf(h.admin.BulkActions(ctx))
		})
	const one = " /v1/bulk-actions/{action}"
	add(g, "GET"+one, route{id: "getBulkAction", summary: "Show the progress of a bulk action", need: api.PermissionRead, scope: scopeHandler},
		withSegment("action", h.admin.BulkAction))
	add(g, "POST"+one+"/cancel", accepted("cancelBulkAction", "Stop a bulk action, on whichever host it runs"),
		withSegment("action", h.admin.CancelBulkAction))
	add(g, "POST"+one+"/resume", accepted("resumeBulkAction", "Continue a cancelled or interrupted bulk action"),
		func(ctx context.Context, c *call, _ *none) (api.BulkAction, error) {
			return c.inBackground(h.admin.ResumeBulkAction(ctx, c.param("action")))
		})
}

// inBackground runs a bulk action beyond its request, until the host drains or the token is revoked.
func (c *call) inBackground(action api.BulkAction, run func(context.Context) api.BulkAction, err error) (api.BulkAction, error) {
	if err == nil {
		ctx, cancel := c.h.admin.WhileAuthenticated(c.h.draining, c.secret)
		go func() {
			defer cancel()
			run(ctx)
		}()
	}
	return action, err
}
