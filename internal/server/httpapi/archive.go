package httpapi

import (
	"context"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

type archiveInput struct {
	param.Page
	Service string     `query:"service" doc:"Only conversations of this service of the queue"`
	Since   param.Time `query:"since" doc:"Ended at or after this time: a timestamp, or a duration before now such as 15m"`
	Until   param.Time `query:"until" doc:"Ended before this time"`
}

func (h *Handler) archiveRoutes(g group) {
	add(g, "GET /v1/queues/{queue}/archive", route{
		id: "listArchive", summary: "List ended conversations, newest first", need: api.PermissionRead, scope: scopeEntity,
	}, h.listArchive)
	add(g, "GET /v1/queues/{queue}/archive/{handle}", route{
		id: "getTranscript", summary: "Show an ended conversation with its messages", need: api.PermissionRead, scope: scopeEntity,
	}, h.getTranscript)
	add(g, "POST /v1/dialogs/{handle}/forget", route{
		id: "forgetDialog", summary: "Erase both sides of an ended conversation from the archive", need: api.PermissionManage, scope: scopeHandler,
	}, func(ctx context.Context, c *call, _ *none) (api.ForgottenDialog, error) {
		return h.admin.ForgetDialog(ctx, c.handle())
	})
}

func (h *Handler) listArchive(ctx context.Context, c *call, in *archiveInput) (page[api.ArchivedDialog], error) {
	cursor, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.ArchivedDialog]{}, err
	}
	dialogs, next, err := h.admin.ArchivedDialogs(ctx, api.ArchiveRequest{
		Queue: c.entity(), Service: in.Service, Since: in.Since.Value, Until: in.Until.Value, Cursor: cursor, Max: in.Limit,
	})
	return page[api.ArchivedDialog]{dialogs, encodeCursor(next)}, err
}

func (h *Handler) getTranscript(ctx context.Context, c *call, in *param.Page) (api.Transcript, error) {
	return h.admin.Transcript(ctx, api.TranscriptRequest{Queue: c.entity(), Handle: c.handle(), Cursor: in.Cursor, Max: in.Limit})
}
