package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
)

type schedulesInput struct {
	param.Page
	Queue string `query:"queue" doc:"Only those that send to this queue or topic"`
}

type scheduleRequest struct {
	Cron          string            `json:"cron" example:"0 9 * * 1" doc:"Five fields, six with seconds first, @daily or the like, or @every 90s"`
	Zone          string            `json:"time_zone,omitempty" example:"Europe/Stockholm" doc:"An IANA time zone; default UTC"`
	Queue         string            `json:"queue" doc:"The queue or topic that gets each run"`
	Overlap       string            `json:"overlap,omitempty" doc:"allow, the default, or skip to send no run while the last is unfinished"`
	Type          string            `json:"type,omitempty" doc:"The message type"`
	Body          string            `json:"body,omitempty" doc:"With the properties, at most 16 KiB"`
	Properties    map[string]any    `json:"properties,omitempty" doc:"Strings, numbers and booleans"`
	PropertyTypes map[string]string `json:"property_types,omitempty" doc:"For a type that JSON does not show: integer, float, boolean or time"`
}

func (h *Handler) scheduleRoutes(g group) {
	add(g, "GET /v1/schedules", route{id: "listSchedules", summary: "List schedules with their last and next runs", need: api.PermissionRead, scope: scopeHandler}, h.listSchedules)
	add(g, "GET /v1/schedules/{name}", route{id: "getSchedule", summary: "Show a schedule", need: api.PermissionRead, scope: scopeHandler},
		withSegment("name", h.admin.Schedule))
	add(g, "POST /v1/schedules/{name}/pause", route{id: "pauseSchedule", summary: "Pause a schedule", need: api.PermissionOperate, scope: scopeHandler}, h.pauseSchedule(true))
	add(g, "POST /v1/schedules/{name}/resume", route{id: "resumeSchedule", summary: "Resume a schedule", need: api.PermissionOperate, scope: scopeHandler}, h.pauseSchedule(false))
	add(g, "POST /v1/schedules/{name}/run", route{
		id: "runSchedule", summary: "Run a schedule now", need: api.PermissionOperate, scope: scopeHandler,
		description: "Each request sends one run, even if the schedule is paused. Its next run stays.",
	}, withSegment("name", h.admin.RunSchedule))
	add(g, "PUT /v1/schedules/{name}", route{
		id: "setSchedule", summary: "Create or replace a run-time schedule", need: api.PermissionManage, scope: scopeHandler,
		description: "The next run stays as long as cron and time_zone do. The name of a config file's schedule gets 409.",
		also:        map[int]string{http.StatusCreated: "The schedule is new"},
	}, h.setSchedule)
	add(g, "DELETE /v1/schedules/{name}", route{
		id: "deleteSchedule", summary: "Delete a run-time schedule", need: api.PermissionManage, scope: scopeHandler,
		description: "The name of a config file's schedule gets 409.",
	}, withSegment("name", h.admin.DeleteSchedule))
}

func (h *Handler) listSchedules(ctx context.Context, _ *call, in *schedulesInput) (page[api.Schedule], error) {
	after, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.Schedule]{}, err
	}
	schedules, next, err := h.admin.SchedulePage(ctx, api.SchedulesRequest{Queue: in.Queue, After: after, Limit: in.Limit})
	return page[api.Schedule]{schedules, encodeCursor(next)}, err
}

func (h *Handler) setSchedule(ctx context.Context, c *call, in *body[scheduleRequest]) (api.Schedule, error) {
	m, err := in.Body.message(c.body)
	if err != nil {
		return api.Schedule{}, err
	}
	schedule, created, err := h.admin.SetSchedule(ctx, broker.RuntimeSchedule{
		Name: c.param("name"), Cron: in.Body.Cron, Zone: in.Body.Zone, Queue: in.Body.Queue, Overlap: in.Body.Overlap,
		Type: in.Body.Type, Body: in.Body.Body, Properties: m.Properties, PropertyTypes: m.PropertyTypes,
	})
	if created {
		c.respondWith = http.StatusCreated
	}
	return schedule, err
}

// message reads the properties again from the request's text, by the rules of a send: as float64, integers would lose their type and digits.
func (r *scheduleRequest) message(text []byte) (broker.Outgoing, error) {
	var exact struct {
		Properties map[string]json.RawMessage `json:"properties"`
	}
	if err := json.Unmarshal(text, &exact); err != nil {
		return broker.Outgoing{}, invalid("properties: %v", err)
	}
	for name := range exact.Properties {
		if broker.SystemProperty(name) { // MessageInput would drop it
			return broker.Outgoing{}, broker.ErrReservedProperty.With("the property %.100q belongs to the system: use a name that starts with neither parley. nor $", name)
		}
	}
	for name := range r.PropertyTypes {
		if exact.Properties[name] == nil {
			return broker.Outgoing{}, invalid("property_types names %.100q, which is not in properties", name)
		}
	}
	return (&api.MessageInput{Properties: exact.Properties, PropertyTypes: r.PropertyTypes}).Outgoing()
}

func (h *Handler) pauseSchedule(paused bool) func(context.Context, *call, *none) (api.DefinitionRemoved, error) {
	return func(ctx context.Context, c *call, _ *none) (api.DefinitionRemoved, error) {
		s, err := h.admin.Schedule(ctx, c.param("name"))
		if err != nil {
			return api.DefinitionRemoved{}, err
		}
		return h.admin.PauseSchedule(ctx, s.Name, paused)
	}
}
