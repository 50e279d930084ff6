package httpapi

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/server/httpapi/internal/param"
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

// streamedBacklog is how many earlier lines a stream starts with.
const streamedBacklog = 100

func (h *Handler) pluginActivityRoutes(g group) {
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
