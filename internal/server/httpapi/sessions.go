package httpapi

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"parley/api"
)

// sessionListLifetime is how long further pages come from the listing that the first page made.
const sessionListLifetime = time.Minute

// sessionList is the sessions of a queue. Sessions have no index, so listing them reads the whole queue, and doing that for every page would
// take quadratic time.
type sessionList struct {
	id, queue string
	sessions  []api.Session
}

// listSessions puts the list's id into the cursor, after a byte that sorts before all that a session id may have. So the cursor is also the
// position in any other list.
func (h *Handler) listSessions(ctx context.Context, c *call, in *pageInput) (page[api.Session], error) {
	position, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.Session]{}, err
	}
	_, id, _ := strings.Cut(position, "\x00")
	list := h.sessions.Load()
	isNew := list == nil || list.id != id || list.queue != c.entity()
	if isNew {
		list = &sessionList{id: rand.Text(), queue: c.entity()}
		if list.sessions, err = h.admin.Sessions(ctx, c.entity()); err != nil {
			return page[api.Session]{}, err
		}
	}
	result, err := pageOf(in.Page, list.sessions, func(s *api.Session) string { return s.Session })
	if result.Next == "" {
		return result, err
	}
	result.Next = encodeCursor(result.Items[len(result.Items)-1].Session + "\x00" + list.id)
	if isNew {
		h.sessions.Store(list)
		h.expireSessionList(list.id)
	}
	return result, nil
}

// expireSessionList takes an id, so that the timer keeps no replaced list in memory.
func (h *Handler) expireSessionList(id string) {
	time.AfterFunc(sessionListLifetime, func() {
		if list := h.sessions.Load(); list != nil && list.id == id {
			h.sessions.CompareAndSwap(list, nil)
		}
	})
}

func (h *Handler) sessionRoutes() {
	g := group{h, "sessions"}
	const state = " /v1/queues/{queue}/sessions/{session}/state"
	add(g, "GET /v1/queues/{queue}/sessions", route{id: "listSessions", summary: "List the sessions that have messages or state", need: api.PermissionRead, scope: scopeEntity}, h.listSessions)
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
