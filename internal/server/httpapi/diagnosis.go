package httpapi

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

type traceInput struct {
	Queue          string `query:"queue" doc:"Search only this queue, but all of it. Otherwise the oldest and newest messages of every queue are searched"`
	SequenceNumber int64  `query:"sequence_number" minimum:"1" doc:"The message's number in queue, which saves the search"`
}

type auditInput struct {
	Queues []string `query:"queue,explode" doc:"Only these queues"`
}

// auditReport is what an audit found.
type auditReport struct {
	Summary     api.AuditSummary      `json:"summary"`
	Differences []api.AuditDifference `json:"differences" nullable:"false"`
}

func (h *Handler) diagnosisRoutes() {
	g := group{h, "diagnosis"}
	add(g, "GET /v1/whoami", route{id: "whoami", summary: "Show the token's name, role and scope", scope: scopeToken},
		func(_ context.Context, c *call, _ *none) (api.Principal, error) {
			p := c.principal
			p.Scopes = append([]string{}, p.Scopes...)
			return p, nil
		})
	add(g, "GET /v1/hosts", route{id: "listHosts", summary: "List the hosts that run plugins", need: api.PermissionRead, scope: scopeHandler}, h.listHosts)
	add(g, "GET /v1/workers", route{id: "listWorkers", summary: "List the workers that poll for messages", need: api.PermissionRead, scope: scopeHandler}, h.listWorkers)
	add(g, "GET /v1/databases", route{id: "listDatabases", summary: "List the PostgreSQL databases that hosts report", need: api.PermissionRead, scope: scopeNamespace},
		func(ctx context.Context, _ *call, _ *none) (list[api.Database], error) {
			return listOf(h.admin.Databases(ctx))
		})
	add(g, "GET /v1/memory", route{id: "getMemory", summary: "Show what fills Redis, for each queue", need: api.PermissionRead, scope: scopeNamespace},
		func(ctx context.Context, _ *call, _ *none) (api.MemoryUsage, error) { return h.admin.MemoryUsage(ctx) })
	add(g, "GET /v1/traces/{id}", route{id: "getTrace", summary: "Show what became of a message", need: api.PermissionRead, scope: scopeHandler},
		func(ctx context.Context, c *call, in *traceInput) (list[api.TraceStep], error) {
			return listOf(h.admin.Trace(ctx, api.TraceRequest{ID: c.param("id"), Queue: in.Queue, SequenceNumber: in.SequenceNumber}, nil))
		})
	add(g, "GET /v1/audit", route{id: "audit", summary: "Verify that every message is in exactly one place", need: api.PermissionRead, scope: scopeNamespace, waits: true},
		func(ctx context.Context, _ *call, in *auditInput) (auditReport, error) {
			return newAuditReport(h.admin.Audit(ctx, in.Queues...))
		})
	add(g, "POST /v1/repair", route{id: "repair", summary: "Audit, and fix counters and orphaned locks", need: api.PermissionManage, scope: scopeNamespace, waits: true},
		func(ctx context.Context, _ *call, in *auditInput) (auditReport, error) {
			return newAuditReport(h.admin.Repair(ctx, in.Queues...))
		})
}

func (h *Handler) listHosts(ctx context.Context, c *call, in *pageInput) (page[api.Host], error) {
	hosts, err := h.admin.Hosts(ctx)
	if err != nil {
		return page[api.Host]{}, err
	}
	return pageOf(in.Page, hosts, func(h *api.Host) string { return h.Name })
}

func newAuditReport(r broker.AuditReport, err error) (auditReport, error) {
	report := auditReport{convert.AuditSummary(r), []api.AuditDifference{}}
	for _, d := range r.Repaired {
		report.Differences = append(report.Differences, convert.AuditDifference(d, "repaired"))
	}
	for _, d := range r.Differences {
		report.Differences = append(report.Differences, convert.AuditDifference(d, "wrong"))
	}
	return report, err
}
