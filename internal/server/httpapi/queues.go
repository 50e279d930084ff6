package httpapi

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/server/httpapi/internal/param"
)

type pageInput struct{ param.Page }

type statusRequest struct {
	Status broker.QueueStatus `json:"status" enum:"active,disabled,send_disabled,receive_disabled"`
}

type deleteQueueInput struct {
	Force  bool `query:"force" doc:"Delete it even if a host serves it or a receiver holds its messages"`
	DryRun bool `query:"dry_run" doc:"Only count its messages"`
}

// deletion is the result of deleting a queue, or its messages.
type deletion struct {
	Path     string `json:"path"`
	Messages int64  `json:"messages" doc:"How many were deleted, or would be"`
	DryRun   bool   `json:"dry_run"`

	Cancelling int64 `json:"cancelling,omitempty" doc:"After a purge: jobs that are left until a host has ended them, such as workflows with children"`

	Deferred          int64 `json:"deferred,omitempty" doc:"After a purge: deferred messages, which it leaves"`
	SessionsWithState int64 `json:"sessions_with_state,omitempty" doc:"After a purge: sessions whose state it leaves"`

	Warning string `json:"service_warning,omitempty" doc:"What a purge costs beyond its messages"`

	Partial api.PartialMatches `json:"partial_matches,omitzero" doc:"Dead letters that are left, because they have the text only inside a longer word"`
}

type purgeInput struct {
	param.Filter
	DryRun bool `query:"dry_run" doc:"Only count them"`
}

func (h *Handler) queueRoutes() {
	g := group{h, "queues"}
	add(g, "GET /v1/queues", route{id: "listQueues", summary: "List queues, topics and subscriptions with their counts", need: api.PermissionRead, scope: scopeHandler}, h.listQueues)
	const queue = " /v1/queues/{queue}"
	add(g, "GET"+queue, route{id: "getQueue", summary: "Show a queue", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.Queue, error) { return h.admin.Queue(ctx, c.entity()) })
	add(g, "DELETE"+queue, route{id: "deleteQueue", summary: "Delete a queue with its messages", need: api.PermissionManage, scope: scopeEntity}, h.deleteQueue)
	add(g, "PUT"+queue+"/status", route{
		id: "setQueueStatus", summary: "Enable or disable a queue", need: api.PermissionOperate, scope: scopeEntity, description: "A status that rejects sends needs the role manage.",
	},
		func(ctx context.Context, c *call, in *body[statusRequest]) (api.QueueStatus, error) {
			return h.admin.SetQueueStatus(ctx, c.entity(), in.Body.Status)
		})
	add(g, "POST"+queue+"/purge", route{
		id: "purge", summary: "Delete the waiting messages of a queue or dead-letter queue", need: api.PermissionManage, scope: scopeEntity,
		description: "Locked messages and later arrivals stay. The filter applies only to a dead-letter queue.",
	}, func(ctx context.Context, c *call, in *purgeInput) (deletion, error) {
		return h.purge(ctx, c.entity(), in)
	})
	add(g, "GET"+queue+"/rules", route{id: "listRules", summary: "List a subscription's rules", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (list[api.Rule], error) {
			return listOf(h.admin.Rules(ctx, c.entity()))
		})
	add(g, "POST"+queue+"/rules/test", route{
		id: "testRules", summary: "Evaluate a subscription's rules on a message, without sending it", need: api.PermissionRead, scope: scopeEntity,
		rawBody: anyBody, headers: messageParameters(),
	}, h.testRules)
	add(g, "GET /v1/topics", route{id: "listTopics", summary: "List topics", need: api.PermissionRead, scope: scopeHandler}, h.listTopics)
	add(g, "GET /v1/topics/{topic}", route{id: "getTopic", summary: "Show a topic", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.Topic, error) { return h.admin.Topic(ctx, c.entity()) })
}

func (h *Handler) listQueues(ctx context.Context, c *call, in *pageInput) (page[api.Queue], error) {
	return pageAfter(ctx, in.Page, h.admin.QueuesAfter, func(q *api.Queue) string { return q.Name })
}

func (h *Handler) listTopics(ctx context.Context, c *call, in *pageInput) (page[api.Topic], error) {
	return pageAfter(ctx, in.Page, h.admin.TopicsAfter, func(t *api.Topic) string { return t.Topic })
}

func (h *Handler) deleteQueue(ctx context.Context, c *call, in *deleteQueueInput) (deletion, error) {
	if convert.IsDeadLetterPath(c.entity()) {
		return deletion{}, invalid("a dead-letter queue cannot be deleted: purge it")
	}
	plan, err := h.admin.PlanDeleteQueue(ctx, api.DeleteQueueRequest{Name: c.entity(), Force: in.Force, IncludeNewMessages: in.Force})
	if err == nil && !in.DryRun {
		_, err = h.admin.DeleteQueue(ctx, plan)
	}
	return deletion{Path: plan.Name, Messages: plan.Messages, DryRun: in.DryRun}, err
}

func (h *Handler) purge(ctx context.Context, path string, in *purgeInput) (deletion, error) {
	plan, err := h.admin.PlanPurge(ctx, api.PurgeRequest{Path: path, Filter: in.API()})
	if err != nil || in.DryRun {
		return deletion{Path: plan.Path, Messages: plan.Messages, DryRun: true, Warning: plan.Warning, Partial: plan.Partial}, err
	}
	purged, err := h.admin.Purge(ctx, plan)
	return deletion{
		Path: purged.Path, Messages: purged.Purged, Cancelling: purged.Cancelling, Deferred: purged.Deferred, SessionsWithState: purged.SessionsWithState,
		Warning: purged.Warning, Partial: plan.Partial,
	}, err
}

func (h *Handler) testRules(ctx context.Context, c *call, _ *none) (list[api.RuleVerdict], error) {
	m, err := c.message()
	if err != nil {
		return list[api.RuleVerdict]{}, err
	}
	return listOf(h.admin.TestRules(ctx, c.entity(), m))
}
