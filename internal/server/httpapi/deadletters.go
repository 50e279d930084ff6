package httpapi

import (
	"cmp"
	"context"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

type deadLettersInput struct {
	param.Page
	param.Filter
}

type groupsInput struct{ param.Filter }

type replayInput struct {
	param.MessageID
	Plugin string `query:"plugin" required:"true"`
	SHA256 string `query:"sha256" doc:"Prefix of a stored version; default the deployed one"`
}

type resubmitInput struct {
	param.MessageID
	To string `query:"to" doc:"Move it to this queue instead; needs the role manage, and a repeat then fails with 404"`
}

func (h *Handler) deadLetterRoutes() {
	g := group{h, "dead letters"}
	const all, one = " /v1/queues/{queue}/deadletters", " /v1/queues/{queue}/deadletters/{sequence_number}"
	add(g, "GET"+all, route{id: "listDeadLetters", summary: "List or search dead letters", need: api.PermissionPeek, scope: scopeEntity}, h.listDeadLetters)
	add(g, "GET"+all+"/groups", route{id: "groupDeadLetters", summary: "Count dead letters by cause", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, in *groupsInput) (api.DeadLetterGroups, error) {
			return h.admin.DeadLetterGroups(ctx, api.DeadLetterGroupsRequest{Path: c.deadLetters(), Filter: in.API()})
		})
	add(g, "POST"+all+"/purge", route{id: "purgeDeadLetters", summary: "Delete all dead letters, or those of a filter", need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, in *purgeInput) (deletion, error) {
			return h.purge(ctx, c.deadLetters(), in)
		})
	add(g, "GET"+one, route{id: "getDeadLetter", summary: "Show a dead letter", need: api.PermissionPeek, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *param.MessageID) (api.Message, error) {
			return h.admin.DeadLetter(ctx, c.deadLetters(), c.sequenceNumber())
		})
	add(g, "DELETE"+one, route{id: "deleteDeadLetter", summary: "Delete a dead letter", need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *param.MessageID) (api.MessageRemoved, error) {
			return h.admin.DeleteMessage(ctx, c.deadLetters(), c.sequenceNumber())
		})
	add(g, "POST"+one+"/resubmit", route{
		id: "resubmit", summary: "Return a dead letter to its queue", need: api.PermissionOperate, scope: scopeEntity,
		description: "A repeat fails with 409 Resubmitted.",
	}, h.resubmit)
	add(g, "POST"+one+"/edit", route{id: "editDeadLetter", summary: "Edit a dead letter and resubmit it", description: editDescription, need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, in *editInput) (api.Edited, error) {
			return h.edit(ctx, c, c.deadLetters(), &in.Body)
		})
	add(g, "POST"+one+"/replay", route{
		id: "replay", summary: "Run a dead letter through a plugin version, without effects", need: api.PermissionManage, scope: scopeNamespace, waits: true, upload: true,
		description: "A body is a module to run in place of a stored version. The handler gets no secrets, and stops at its first HTTP call.", rawBody: moduleBody,
	}, h.replay)
}

func (h *Handler) listDeadLetters(ctx context.Context, c *call, in *deadLettersInput) (messagePage, error) {
	return pageOfMessages(in.Page, func(from int64, n int, yield func(api.Message) bool) (api.Skipped, error) {
		return h.admin.EachDeadLetter(ctx, api.DeadLettersRequest{Path: c.deadLetters(), From: from, Max: n, Filter: in.API()}, yield)
	})
}

func (h *Handler) resubmit(ctx context.Context, c *call, in *resubmitInput) (api.Resubmitted, error) {
	results, err := h.admin.Resubmit(ctx, api.ResubmitRequest{Path: c.deadLetters(), SequenceNumbers: []int64{c.sequenceNumber()}, To: in.To})
	if len(results) == 0 {
		return api.Resubmitted{}, err
	}
	return results[0], cmp.Or(results[0].Err, err)
}

func (h *Handler) replay(ctx context.Context, c *call, in *replayInput) (api.Replay, error) {
	req := api.ReplayRequest{Path: c.deadLetters(), SequenceNumber: c.sequenceNumber(), Plugin: in.Plugin, SHA256: in.SHA256}
	if len(c.body) > 0 {
		req.Module = c.body
	}
	return h.admin.ReplayDeadLetter(ctx, req, "")
}
