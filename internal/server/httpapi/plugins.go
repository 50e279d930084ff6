package httpapi

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/internal/plugin/signature"
	"parley/internal/server/httpapi/internal/param"
)

var moduleBody = map[string]*huma.Schema{"application/wasm": binarySchema}

type deployInput struct {
	param.Rollout
	Allow     bool    `query:"allow" doc:"Permit capabilities that the running version does not have"`
	Canary    float64 `query:"canary" minimum:"0" maximum:"0.99" doc:"Run it as a canary on this share of the work, from 0.01. With 0 it is staged: hosts start it, and give it no work"`
	Shadow    bool    `query:"shadow" doc:"Run it as a shadow"`
	Source    string  `query:"source" blank:"ok" maxLength:"256" doc:"A label for the history, such as a file name; never read or fetched"`
	Commit    string  `query:"commit" blank:"ok" doc:"The git commit that the module was built from, for the history"`
	Note      string  `query:"note" blank:"ok" doc:"A note for the history, of at most 1,000 bytes"`
	Signature string  `header:"Parley-Signature" doc:"The content of the module's .sig file"`

	TrialTimeout param.Duration `query:"trial_timeout" doc:"Hosts end the canary or shadow after this long, such as 10m; default never"`
}

type rollbackInput struct {
	param.Rollout
	To string `query:"to" doc:"Prefix of a stored version's SHA-256. Without it, a trial ends, or else the previous version runs"`
}

type promoteInput struct{ param.Rollout }

type pluginsInput struct {
	param.Page
	Search string `query:"search" doc:"Only plugins with this text in their name, ignoring case"`
}

type valuesInput struct {
	param.Rollout
	Body api.PluginValuesRequest
}

type deletePluginInput struct {
	DryRun bool `query:"dry_run" doc:"Only list what would be destroyed and what would remain"`
}

// deletedPlugin is the result of deleting a plugin.
type deletedPlugin struct {
	api.PluginDeletion
	DryRun bool `json:"dry_run"`
}

func (h *Handler) pluginRoutes() {
	g := group{h, "plugins"}
	const plugin = " /v1/plugins/{plugin}"
	h.pluginActivityRoutes(g)
	incomplete := map[int]string{http.StatusAccepted: "The change is stored, and no host rejects it, but not every host runs the version yet"}
	add(g, "GET /v1/plugins", route{id: "listPlugins", summary: "List plugins", need: api.PermissionRead, scope: scopePlugin}, h.listPlugins)
	add(g, "PATCH"+plugin+"/values", route{
		id: "setPluginValues", summary: "Set or remove the plan, config values and secrets of a template's plugin", need: api.PermissionDeploy, scope: scopePlugin, waits: true,
		description: "A name with null is removed, and one that is left out stays, so {} only reads. No response has a secret's value. A first value creates the plugin. " +
			"Only a token that covers the whole template may change the plan.",
		also: map[int]string{http.StatusAccepted: "The values are stored, but a host still has attempts with the old ones"},
	}, h.setPluginValues)
	add(g, "DELETE"+plugin, route{
		id: "deletePlugin", summary: "Delete a plugin", need: api.PermissionManage, scope: scopeHandler, waits: true,
		description: "A template's plugin is deleted with its queue, values and logs; if that is interrupted, it stays stopped until the request is repeated. " +
			"Of any other plugin only the stored versions are deleted, which needs an unscoped token and that no host runs it.",
	}, h.deletePlugin)
	add(g, "GET"+plugin+"/versions", route{id: "listPluginVersions", summary: "List a plugin's stored versions", need: api.PermissionRead, scope: scopePlugin},
		func(ctx context.Context, c *call, _ *none) (list[api.PluginVersion], error) {
			return listOf(h.admin.PluginVersions(ctx, c.param("plugin")))
		})
	add(g, "GET"+plugin+"/trial", route{id: "getPluginTrial", summary: "Show the results of a canary or shadow", need: api.PermissionRead, scope: scopePlugin},
		withSegment("plugin", h.admin.PluginTrial))
	add(g, "POST"+plugin+"/versions", route{
		id: "deployPlugin", summary: "Upload a module and deploy it", need: api.PermissionDeploy, scope: scopePlugin, waits: true, upload: true,
		rawBody: moduleBody, also: incomplete, description: "The first deploy to a name that a template matches creates the plugin and its queue.",
	}, h.deploy)
	add(g, "POST"+plugin+"/rollback", route{
		id: "rollBackPlugin", summary: "End a trial, or return to an earlier version", need: api.PermissionDeploy, scope: scopePlugin, waits: true, also: incomplete,
		description: "Name the version with to if you may repeat the request: without it, a repeat goes back once more.",
	}, func(ctx context.Context, c *call, in *rollbackInput) (api.Rollout, error) {
		wait, err := waitOf(in.Wait, api.DefaultRolloutWait)
		if err != nil {
			return api.Rollout{}, err
		}
		return c.rollout(h.admin.RollBackPlugin(ctx, api.RollbackRequest{Plugin: c.param("plugin"), To: in.To, Wait: wait}, nil))
	})
	add(g, "POST"+plugin+"/promote", route{
		id: "promotePlugin", summary: "Make the canary or shadow the stable version", need: api.PermissionDeploy, scope: scopePlugin, waits: true, also: incomplete,
	}, func(ctx context.Context, c *call, in *promoteInput) (api.Rollout, error) {
		wait, err := waitOf(in.Wait, api.DefaultRolloutWait)
		if err != nil {
			return api.Rollout{}, err
		}
		return c.rollout(h.admin.PromotePlugin(ctx, api.PromoteRequest{Plugin: c.param("plugin"), Wait: wait}, nil))
	})
}

func (h *Handler) listPlugins(ctx context.Context, _ *call, in *pluginsInput) (page[api.Plugin], error) {
	after, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.Plugin]{}, err
	}
	found, err := h.admin.SearchPlugins(ctx, api.PluginQuery{Search: in.Search, After: after, Limit: in.Limit})
	return page[api.Plugin]{found.Plugins, encodeCursor(found.Next)}, err
}

func (h *Handler) setPluginValues(ctx context.Context, c *call, in *valuesInput) (values api.PluginValues, err error) {
	req := in.Body
	req.Plugin = c.param("plugin")
	if string(jsonMember(c.body, "plan")) == "null" { // as for the other values
		req.Plan = new("")
	}
	if req.Wait, err = waitOf(in.Wait, api.DefaultRolloutWait); err != nil {
		return values, err
	}
	if values, err = h.admin.SetPluginValues(ctx, req); values.Incomplete != "" {
		c.respondWith = http.StatusAccepted
	}
	return values, err
}

func (h *Handler) deletePlugin(ctx context.Context, c *call, in *deletePluginInput) (deletedPlugin, error) {
	plan, err := h.admin.PlanDeletePlugin(ctx, c.param("plugin"))
	if err == nil && !in.DryRun {
		err = h.admin.DeletePlugin(ctx, plan.Plugin)
	}
	return deletedPlugin{plan, in.DryRun}, err
}

func (h *Handler) deploy(ctx context.Context, c *call, in *deployInput) (api.Rollout, error) {
	req := api.DeployRequest{
		Plugin: c.param("plugin"), Module: c.body, Source: in.Source, Commit: in.Commit, Note: in.Note, Allow: in.Allow, Canary: in.Canary, Shadow: in.Shadow,
		TrialTimeout: in.TrialTimeout.Value, Stage: in.Canary == 0 && c.r.URL.Query().Has("canary"),
	}
	var err error
	if req.Wait, err = waitOf(in.Wait, api.DefaultRolloutWait); err != nil {
		return api.Rollout{}, err
	}
	if in.Signature != "" {
		if req.Signatures, err = signature.Parse([]byte(in.Signature)); err != nil {
			return api.Rollout{}, invalid("the header Parley-Signature: %v", err)
		}
	}
	return c.rollout(h.admin.DeployPlugin(ctx, req, nil))
}

// rollout answers 409 for a change that a host rejects, and 202 for one that not every host has taken up yet.
func (c *call) rollout(result api.Rollout, err error) (api.Rollout, error) {
	if err == nil && len(result.Refusals) > 0 {
		c.recordIfAdministrative() // the change is stored all the same
		refused := newProblem(http.StatusConflict, "VersionRefused", result.Incomplete)
		refused.Hosts = result.Refusals
		return result, refused
	}
	if result.Incomplete != "" {
		c.respondWith = http.StatusAccepted
	}
	return result, err
}
