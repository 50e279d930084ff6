package httpapi

import (
	"context"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

type applyInput struct {
	Prune bool `query:"prune" doc:"Remove what a document with this name defined earlier and no longer lists, queues with their messages"`
}

// applied is the result of planning or applying definitions.
type applied struct {
	Changes  []api.Change  `json:"changes" nullable:"false"`
	Removals []api.Removal `json:"removals" nullable:"false"`
	Warnings []string      `json:"warnings,omitempty"`
}

var definitionKinds = []broker.EntityKind{
	broker.KindMessageType, broker.KindContract, broker.KindService, broker.KindPriority, broker.KindNotification, broker.KindSchedule,
}

func (h *Handler) definitionRoutes() {
	g := group{h, "definitions"}
	document := map[string]*huma.Schema{
		"application/json": {Type: huma.TypeObject, AdditionalProperties: true}, "application/yaml": {Type: huma.TypeString},
	}
	const entitiesOnly = "The body is a config file without schemas. Its keys host, plugins, webhooks and databases are checked but not applied, and each gets a warning."
	add(g, "POST /v1/plan", route{
		id: "plan", summary: "Show what applying definitions would change", description: entitiesOnly, need: api.PermissionManage, scope: scopeNamespace, rawBody: document,
		format: formatDocument,
	}, func(ctx context.Context, c *call, in *applyInput) (applied, error) { return h.apply(ctx, c, in, true) })
	add(g, "POST /v1/apply", route{
		id: "apply", summary: "Create and update definitions", description: entitiesOnly, need: api.PermissionManage, scope: scopeNamespace, rawBody: document,
		format: formatDocument,
	}, func(ctx context.Context, c *call, in *applyInput) (applied, error) { return h.apply(ctx, c, in, false) })
	add(g, "GET /v1/definitions/{kind}", route{id: "listDefinitions", summary: "List the definitions of one kind", need: api.PermissionRead, scope: scopeNamespace}, h.listDefinitions)
	add(g, "DELETE /v1/definitions/{kind}/{name}", route{id: "removeDefinition", summary: "Remove a definition", need: api.PermissionManage, scope: scopeNamespace},
		func(ctx context.Context, c *call, _ *none) (api.DefinitionRemoved, error) {
			kind, err := c.definitionKind()
			if err != nil {
				return api.DefinitionRemoved{}, err
			}
			return h.admin.RemoveDefinition(ctx, broker.Ref{Kind: kind, Name: c.param("name")})
		})
	h.scheduleRoutes(g)
}

func (h *Handler) apply(ctx context.Context, c *call, in *applyInput, dryRun bool) (applied, error) {
	defs, warnings, err := h.admin.ParseDefinitions(ctx, c.body, in.Prune)
	if err != nil {
		return applied{}, err
	}
	plan, err := h.admin.PlanApply(ctx, defs)
	if err != nil {
		return applied{}, err
	}
	result := applied{Removals: plan.Removals, Warnings: warnings}
	if dryRun {
		result.Changes, err = h.admin.PreviewApply(ctx, defs)
	} else {
		result.Changes, err = h.admin.Apply(context.WithoutCancel(ctx), plan) // a disconnect must not leave it half done
	}
	return result, err
}

func (c *call) definitionKind() (broker.EntityKind, error) {
	kind := broker.EntityKind(c.param("kind"))
	if !slices.Contains(definitionKinds, kind) {
		return "", invalid("kind must be one of %q, got %.100q", definitionKinds, kind)
	}
	return kind, nil
}

func (h *Handler) listDefinitions(ctx context.Context, c *call, in *pageInput) (page[api.Definition], error) {
	kind, err := c.definitionKind()
	if err != nil {
		return page[api.Definition]{}, err
	}
	found, err := h.admin.Definitions(ctx, kind)
	if err != nil {
		return page[api.Definition]{}, err
	}
	definitions := make([]api.Definition, len(found))
	for i, d := range found {
		definitions[i] = convert.Definition(d)
		definitions[i]["name"] = d.Ref().Name // a notification has none of its own, and removing one needs it
	}
	return pageOf(in.Page, definitions, func(d *api.Definition) string { return (*d)["name"].(string) })
}
