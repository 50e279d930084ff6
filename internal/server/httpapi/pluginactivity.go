package httpapi

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/internal/hidden/inadmin"
	"parley/internal/server/httpapi/internal/param"
)

type pluginInput struct {
	Span param.Duration `query:"span" doc:"How far back the statistics go, at most 24h; default 15m"`
}

type logsInput struct {
	param.Logs
	Limit int `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Largest number of lines: the newest, or with after the first"`
}

type logStreamInput struct {
	param.Logs
	LastEventID string `header:"Last-Event-ID" doc:"As after, and overrides it; EventSource sends it when it reconnects"`
}

type usageInput struct {
	param.Page
	Plugin string `query:"plugin" doc:"Only this plugin, which may have been deleted"`
	From   string `query:"from" doc:"The first UTC day, such as 2027-01-01; default the first of the month of to"`
	To     string `query:"to" doc:"The last UTC day; default today"`
}

type testRun struct {
	Body        string            `json:"body,omitempty"`
	BodyBase64  []byte            `json:"body_base64,omitempty"`
	MessageID   string            `json:"message_id,omitempty"`
	SessionID   string            `json:"session_id,omitempty"`
	MessageType string            `json:"message_type,omitempty"`
	ContentType string            `json:"content_type,omitempty"`
	Properties  map[string]string `json:"properties,omitempty"`
	State       map[string]string `json:"state,omitempty" doc:"Of the message's session or job"`
	Version     string            `json:"version,omitempty" minLength:"1" doc:"Prefix of a stored version's SHA-256; default the version on trial, or else the running one"`
	LiveHTTP    bool              `json:"live_http,omitempty" doc:"Send the handler's HTTP calls instead of stopping at the first; needs the role manage"`
}

// streamedBacklog is how many earlier lines a stream starts with.
const streamedBacklog = 100

func (h *Handler) pluginActivityRoutes(g group) {
	add(g, "GET /v1/usage", route{
		id: "listUsage", summary: "List what each plugin has used on each day", need: api.PermissionRead, scope: scopeHandler,
	}, h.listUsage)
	add(g, "POST /v1/plugins/{plugin}/try", route{
		id: "tryPlugin", summary: "Run a message through a stored version, and commit nothing", need: api.PermissionDeploy, scope: scopeHandler, waits: true,
		description: "This host must have the plugin. It runs one at a time for each plugin, and a second gets 429.",
	}, h.tryPlugin)
	add(g, "GET /v1/plugins/{plugin}", route{
		id: "getPlugin", summary: "Show a plugin's statistics, limits, destinations and recent failures", need: api.PermissionRead, scope: scopeHandler,
	}, func(ctx context.Context, c *call, in *pluginInput) (api.PluginDetail, error) {
		return h.admin.Plugin(ctx, api.PluginRequest{Plugin: c.param("plugin"), Span: in.Span.Value})
	})
	add(g, "GET /v1/plugins/{plugin}/logs", route{
		id: "listPluginLogs", summary: "List lines of a plugin's log, oldest first", need: api.PermissionRead, scope: scopeHandler,
	}, func(ctx context.Context, c *call, in *logsInput) (list[api.PluginLogLine], error) {
		var lines []api.PluginLogLine
		err := h.admin.PluginLogs(ctx, in.Request(c.param("plugin"), in.Limit), func(line api.PluginLogLine) bool {
			lines = append(lines, line)
			return len(lines) < in.Limit
		})
		return listOf(lines, err)
	})
	addStream(g, "GET /v1/plugins/{plugin}/logs/stream", route{
		id: "streamPluginLogs", summary: "Follow a plugin's log as server-sent events", need: api.PermissionRead, scope: scopeHandler,
		description: "The first event has the type ready. Each further one has a PluginLogLine as its data, starting with the last 100 unless after is set.",
	}, h.streamLogs)
}

func (h *Handler) listUsage(ctx context.Context, _ *call, in *usageInput) (page[api.PluginUsage], error) {
	after, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.PluginUsage]{}, err
	}
	found, err := h.admin.PluginUsage(ctx, api.UsageRequest{Plugin: in.Plugin, From: in.From, To: in.To, After: after, Limit: in.Limit})
	return page[api.PluginUsage]{found.Days, encodeCursor(found.Next)}, err
}

func (h *Handler) tryPlugin(ctx context.Context, c *call, in *optionalBody[testRun]) (api.Replay, error) {
	r := in.value()
	if r.Body != "" && r.BodyBase64 != nil {
		return api.Replay{}, invalid("give body or body_base64, not both")
	}
	m := api.Outgoing{MessageID: r.MessageID, SessionID: r.SessionID, Type: r.MessageType, Properties: r.Properties, Body: append(r.BodyBase64, r.Body...)}
	m.ContentType = r.ContentType
	result, err := inadmin.Of(h.admin).TryPlugin(ctx, api.TryRequest{Plugin: c.param("plugin"), Version: r.Version, Message: m, State: r.State, LiveHTTP: r.LiveHTTP})
	return result.Replay, err
}

func (h *Handler) streamLogs(ctx context.Context, c *call, in *logStreamInput) (func(huma.Context), error) {
	in.After = cmp.Or(in.LastEventID, in.After)
	req := in.Request(c.param("plugin"), streamedBacklog)
	err := h.admin.PluginLogs(ctx, req, func(api.PluginLogLine) bool { return false }) // fails while a status can still be sent
	req.Follow = true
	return func(huma.Context) {
		ctx, s := h.openStream(ctx, c)
		defer s.close()
		s.write("retry: 1000\nevent: ready\ndata: {}\n\n")
		// After an error the client reconnects, and then gets it with a status.
		_ = h.admin.PluginLogs(ctx, req, func(line api.PluginLogLine) bool {
			data, err := json.Marshal(line)
			return err == nil && ctx.Err() == nil && s.write("id: "+line.ID+"\ndata: "+string(data)+"\n\n")
		})
	}, err
}
