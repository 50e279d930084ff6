package main

import (
	"fmt"
	"slices"
	"strings"

	"parley/bench/contenders"
)

// row compares one workload of Parley with one of a contender.
type row struct {
	// flag is the name that -rows knows; rows share it when they share Parley's
	// workload.
	flag string
	work string
	// ours and theirs name workloads; theirs is empty when the figure stands alone.
	ours, theirs string
	// p99 compares the 99th percentiles of two latencies in place of their medians.
	p99 bool
	// serverCPU compares the servers' CPU time per message in place of the workloads' figures.
	serverCPU bool
	// hostCPU does that for the hosts.
	hostCPU bool
	// perSecond compares the counts per second of elapsed time in place of the workloads' figures.
	perSecond bool
}

// defaultRows compares Parley with other queues, and needs no PostgreSQL.
const defaultRows = "e2e,e2e-batched,plain,sessions,steady,triage,api,memory"

// allRows has every comparison, in the order of the output.
var allRows = append([]row{
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.JetStreamEndToEnd},
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.AsynqEndToEnd},
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.BullMQEndToEnd},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.JetStreamEndToEnd16},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.AsynqEndToEnd16},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.BullMQEndToEnd16},
	{flag: "e2e-batched", work: "end to end, batched sends", ours: contenders.ParleyEndToEndBatched, theirs: contenders.JetStreamEndToEndBatched},
	{flag: "e2e-batched", work: "end to end, batched sends", ours: contenders.ParleyEndToEndBatched, theirs: contenders.BullMQEndToEndBatched},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.JetStream},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.Asynq},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.BullMQDrain},
	{flag: "network", work: "plain queue, round trip of 1 ms", ours: contenders.ParleyPlain + distant, theirs: contenders.JetStream + distant},
	{flag: "network", work: "16 senders, round trip of 1 ms", ours: contenders.ParleyEndToEnd16 + distant, theirs: contenders.JetStreamEndToEnd16 + distant},
	{flag: "network", work: "one UPDATE, round trip of 1 ms", ours: contenders.ParleyPostgres + distant, theirs: contenders.RiverUpdate + distant},
	{flag: "replica", work: "16 senders at 1 ms, with a replica and without", ours: contenders.ParleyReplicated16 + distant, theirs: contenders.ParleyEndToEnd16 + distant},
	{flag: "tls", work: "plain queue with TLS and a replica", ours: contenders.ParleyTLSReplica, theirs: contenders.ParleyPlain},
	{flag: "dialogs", work: "whole dialogs", ours: contenders.ParleyWholeDialogs},
	{flag: "sandbox", work: "JSON in a Go plugin against native Go", ours: contenders.DigestGoPlugin, theirs: contenders.DigestGo},
	{flag: "sandbox", work: "JSON in a TypeScript plugin against Node", ours: contenders.DigestTSPlugin, theirs: contenders.DigestNode},
	{flag: "traces", work: "plain queue, 1 % of its traces kept", ours: contenders.ParleyTraced1, theirs: contenders.ParleyPlain},
	{flag: "traces", work: "plain queue, all of its traces kept", ours: contenders.ParleyTraced100, theirs: contenders.ParleyPlain},
	{flag: "traces", work: "host CPU, all kept as compact spans", ours: contenders.ParleyTracedCompact, theirs: contenders.ParleyTraced100, hostCPU: true},
	{flag: "traces", work: "plain queue, all kept, collector too slow", ours: contenders.ParleyTracedSlow, theirs: contenders.ParleyPlain},
	{flag: "sessions", work: "1,000 sessions", ours: contenders.ParleySessions, theirs: contenders.Asynq},
	{flag: "sessions", work: "1,000 sessions in random order", ours: contenders.ParleyRandom1000, theirs: contenders.ParleySessions},
	{flag: "sessions", work: "one session", ours: contenders.ParleyHotSession, theirs: contenders.ParleySessions},
	{flag: "steady", work: "send to commit at 2,000/s, p50", ours: contenders.ParleySteady, theirs: contenders.JetStreamSteady},
	{flag: "steady", work: "send to commit at 2,000/s, p99", ours: contenders.ParleySteady, theirs: contenders.JetStreamSteady, p99: true},
	{flag: "steady", work: "send to commit at 2,000/s, p50", ours: contenders.ParleySteady, theirs: contenders.AsynqSteady},
	{flag: "steady", work: "send to commit at 2,000/s, p99", ours: contenders.ParleySteady, theirs: contenders.AsynqSteady, p99: true},
	{flag: "cluster", work: "4 hosts, server CPU per message", ours: contenders.ParleyCluster4, serverCPU: true},
	{flag: "cluster", work: "batched sends to 64 queues on a Cluster", ours: contenders.ParleyClusterSend},
	{flag: "fair", work: "fair queue, 100 keys", ours: contenders.ParleyFair100, theirs: contenders.ParleyPlain},
	{flag: "limits", work: "plain queue with a rate limit", ours: contenders.ParleyRateLimited, theirs: contenders.ParleyPlain},
	{flag: "fair", work: "batched sends to a fair queue", ours: contenders.ParleyFairSends, theirs: contenders.ParleyTenantSends},
	{flag: "jobs", work: "jobs that keep a result", ours: contenders.ParleyJobs, theirs: contenders.BullMQJobs},
	{flag: "node", work: "plain queue, Node worker on the HTTP API", ours: contenders.ParleyNode, theirs: contenders.BullMQDrain},
	{flag: "node", work: "concurrent sends from Node", ours: contenders.ParleyNodeSends, theirs: contenders.BullMQAdds},
	{flag: "node", work: "concurrent job starts from Node", ours: contenders.ParleyNodeStarts, theirs: contenders.BullMQAdds},
	{flag: "triage", work: "sort webhooks of 12 KB", ours: contenders.ParleyTriage, theirs: contenders.AsynqTriage},
	{flag: "triage-ts", work: "sort webhooks of 12 KB, plugin in TypeScript", ours: contenders.ParleyTriageTS, theirs: contenders.BullMQTriage},
	{flag: "http-ts", work: "1,000 concurrent calls of 100 ms, plugin in TypeScript", ours: contenders.ParleyHTTPTS, theirs: contenders.BullMQHTTP},
	{flag: "postgres", work: "one UPDATE in the message's transaction", ours: contenders.ParleyPostgres, theirs: contenders.RiverUpdate},
	{flag: "postgres", work: "outbox backlog against empty jobs", ours: contenders.ParleyRelay, theirs: contenders.RiverEmpty},
	{flag: "workflow", work: "steps of workflows, native handler", ours: contenders.ParleyWorkflowNative, theirs: contenders.DBOSWorkflow},
	{flag: "workflow", work: "steps of workflows, plugin in Go", ours: contenders.ParleyWorkflowGo, theirs: contenders.DBOSWorkflow},
	{flag: "workflow", work: "steps of workflows, plugin in TypeScript", ours: contenders.ParleyWorkflowTS, theirs: contenders.DBOSWorkflow},
	{flag: "workflow-always", work: "steps of workflows, appendfsync always", ours: contenders.ParleyWorkflowAlways, theirs: contenders.DBOSWorkflow},
	{flag: "workflow-always", work: "steps of workflows, appendfsync always", ours: contenders.ParleyWorkflowAlways, theirs: contenders.DBOSWorkflow, perSecond: true},
	{flag: "workflow-latency", work: "latency of one workflow", ours: contenders.ParleyWorkflowLatency, theirs: contenders.DBOSWorkflowLatency},
	{flag: "workflow-latency", work: "latency of one workflow, appendfsync always", ours: contenders.ParleyWorkflowLatencyAlways, theirs: contenders.DBOSWorkflowLatency},
	{flag: "workflow-node", work: "steps of workflows in Node", ours: contenders.ParleyWorkflowNode, theirs: contenders.DBOSWorkflowNode},
	{flag: "api", work: "single sends over 64 HTTP connections", ours: contenders.ParleyAPI, theirs: contenders.AsynqAPI},
	{flag: "api", work: "single sends over HTTP, each with an Idempotency-Key", ours: contenders.ParleyAPIKeyed, theirs: contenders.AsynqAPI},
	{flag: "memory", work: "memory, plain", ours: contenders.ParleyMemory, theirs: contenders.BareMemory},
	{flag: "call", work: "calls of a Go plugin", ours: contenders.ParleyCall, theirs: contenders.ExtismCall},
	{flag: "call", work: "calls of a Go plugin, with a timeout", ours: contenders.ParleyCall, theirs: contenders.ExtismCallTimeout},
	{flag: "instances", work: "memory of a warm instance, Go", ours: contenders.ParleyInstanceGo},
	{flag: "instances", work: "memory of a warm instance, TypeScript", ours: contenders.ParleyInstanceTS},
	{flag: "instances", work: "memory of a warm instance, C", ours: contenders.ParleyInstanceC},
}, slices.Concat(failureRows(), sweepRows())...)

// sweepRows shows each peer at each level of concurrency.
func sweepRows() (rows []row) {
	for _, work := range contenders.Sweep(1, nil, contenders.NATS{}) {
		rows = append(rows, row{flag: "sweep", work: work.Name, ours: work.Name})
	}
	return rows
}

// chooseRows returns the rows that a comma-separated list of flags names; "all"
// names every one.
func chooseRows(list string) ([]row, error) {
	var known []string
	for _, row := range allRows {
		if !slices.Contains(known, row.flag) {
			known = append(known, row.flag)
		}
	}
	chosen := strings.Split(list, ",")
	if list == "all" {
		chosen = known
	}
	for i, name := range chosen {
		chosen[i] = strings.TrimSpace(name)
		if !slices.Contains(known, chosen[i]) {
			return nil, fmt.Errorf("-rows: no row %q; known are %s and all", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(allRows), func(r row) bool { return !slices.Contains(chosen, r.flag) }), nil
}

// rowsForEach repeats the rows that name JetStream for each server.
func rowsForEach(servers []contenders.NATS, rows []row) (all []row) {
	for _, r := range rows {
		for _, server := range servers {
			labeled := r
			labeled.ours, labeled.theirs = server.Label(r.ours), server.Label(r.theirs)
			if !slices.Contains(all, labeled) {
				all = append(all, labeled)
			}
		}
	}
	return all
}

// needed returns the names of all workloads that rows speak of.
func needed(rows []row) map[string]bool {
	names := map[string]bool{}
	for _, row := range rows {
		names[row.ours] = true
		if row.theirs != "" {
			names[row.theirs] = true
		}
	}
	return names
}

// failureRows compare each contender's CPU time with failures to that without, and the rate of plugins to their peers.
func failureRows() (rows []row) {
	for _, c := range []struct{ name, label, peer string }{
		{contenders.ParleyGoWarm, "warm plugin in Go", contenders.Asynq},
		{contenders.ParleyGoPooled, "default plugin in Go", contenders.Asynq},
		{contenders.Asynq, "asynq", ""},
		{contenders.ParleyTSWarm, "warm plugin in TypeScript", contenders.BullMQDrain},
		{contenders.ParleyTSPooled, "default plugin in TypeScript", contenders.BullMQDrain},
		{contenders.BullMQDrain, "BullMQ", ""},
	} {
		for _, percent := range contenders.FailurePercents {
			work, ours := fmt.Sprintf("%d %% of first attempts fail, %s", percent, c.label), contenders.Failing(c.name, percent)
			if c.peer != "" {
				rows = append(rows, row{flag: "failures", work: work, ours: ours, theirs: contenders.Failing(c.peer, percent)})
			}
			if percent > 0 {
				rows = append(rows, row{flag: "failures", work: work + ", host CPU", ours: ours, theirs: contenders.Failing(c.name, 0), hostCPU: true})
			}
		}
	}
	return rows
}
