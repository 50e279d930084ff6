package httpapi

import (
	"context"

	"parley/api"
)

func (h *Handler) sessionRoutes() {
	g := group{h, "sessions"}
	const state = " /v1/queues/{queue}/sessions/{session}/state"
	add(g, "GET /v1/queues/{queue}/sessions", route{id: "listSessions", summary: "List the sessions that have messages or state", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, in *pageInput) (page[api.Session], error) {
			sessions, err := h.admin.Sessions(ctx, c.entity())
			if err != nil {
				return page[api.Session]{}, err
			}
			return pageOf(in.Page, sessions, func(s *api.Session) string { return s.Session }, nil)
		})
	add(g, "GET"+state, route{id: "getSessionState", summary: "Show a session's state", need: api.PermissionRead, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (list[api.SessionState], error) {
			return listOf(h.admin.SessionState(ctx, c.entity(), c.param("session")))
		})
	add(g, "DELETE"+state, route{id: "clearSessionState", summary: "Delete a session's state", need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.SessionStateChanged, error) {
			return h.admin.ClearSessionState(ctx, c.entity(), c.param("session"))
		})
	add(g, "PUT"+state+"/{key}", route{id: "setSessionValue", summary: "Set one value of a session's state", need: api.PermissionManage, scope: scopeEntity, rawBody: anyBody},
		func(ctx context.Context, c *call, _ *none) (api.SessionStateChanged, error) {
			return h.admin.SetSessionState(ctx, c.entity(), c.param("session"), c.param("key"), c.body)
		})
	add(g, "DELETE"+state+"/{key}", route{id: "deleteSessionValue", summary: "Delete one value of a session's state", need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.SessionStateChanged, error) {
			return h.admin.ClearSessionState(ctx, c.entity(), c.param("session"), c.param("key"))
		})
}
