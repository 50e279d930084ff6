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
	// limit is the target for the median ratio: at least, or at most with upper. Without
	// theirs it bounds the figure itself. 0 means that the row has no target.
	limit float64
	upper bool
	// p99 compares the 99th percentiles of two latencies in place of their medians.
	p99 bool
	// serverCPU compares the servers' CPU time per message in place of the workloads' figures.
	serverCPU bool
	// hostCPU does that for the hosts.
	hostCPU bool
	// perSecond compares the counts per second of elapsed time in place of the workloads' figures.
	perSecond bool
}

// defaultRows leaves out what takes minutes: backlog, idle, late and timers; and traces, which is about one part of Parley.
const defaultRows = "e2e,e2e-batched,plain,ttl,conversations,sessions,steady,groupmq,send,bodies,triage,triage-c,append,publish,sends,api,latency,memory"

// allRows is the table of targets. Where it says bare, the workload's own
// description in the output says exactly which commands that means.
var allRows = append([]row{
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.JetStreamEndToEnd, limit: 1.5},
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.AsynqEndToEnd},
	{flag: "e2e", work: "end to end, single sends", ours: contenders.ParleyEndToEnd, theirs: contenders.BullMQEndToEnd},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.JetStreamEndToEnd16, limit: 1},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.AsynqEndToEnd16},
	{flag: "e2e-16", work: "end to end, 16 senders", ours: contenders.ParleyEndToEnd16, theirs: contenders.BullMQEndToEnd16},
	{flag: "e2e-batched", work: "end to end, batched sends", ours: contenders.ParleyEndToEndBatched, theirs: contenders.JetStreamEndToEndBatched},
	{flag: "e2e-batched", work: "end to end, batched sends", ours: contenders.ParleyEndToEndBatched, theirs: contenders.BullMQEndToEndBatched},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.JetStream, limit: 1},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.Asynq, limit: 13},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.Watermill, limit: 4},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.BullMQDrain, limit: 8},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.BareDrain, limit: 0.38},
	{flag: "plain", work: "plain queue", ours: contenders.ParleyPlain, theirs: contenders.ParleyFormat1},
	{flag: "network", work: "plain queue, round trip of 1 ms", ours: contenders.ParleyPlain + distant, theirs: contenders.JetStream + distant, limit: 1.3},
	{flag: "network", work: "16 senders, round trip of 1 ms", ours: contenders.ParleyEndToEnd16 + distant, theirs: contenders.JetStreamEndToEnd16 + distant, limit: 1},
	{flag: "network", work: "one UPDATE, round trip of 1 ms", ours: contenders.ParleyPostgres + distant, theirs: contenders.RiverUpdate + distant, limit: 1.3},
	{flag: "tls", work: "plain queue with TLS and a replica", ours: contenders.ParleyTLSReplica, theirs: contenders.ParleyPlain},
	{flag: "dialogs", work: "whole dialogs", ours: contenders.ParleyWholeDialogs},
	{flag: "sandbox", work: "JSON in a Go plugin against native Go", ours: contenders.DigestGoPlugin, theirs: contenders.DigestGo},
	{flag: "sandbox", work: "JSON in a TypeScript plugin against Node", ours: contenders.DigestTSPlugin, theirs: contenders.DigestNode},
	{flag: "ttl", work: "plain queue, each message with a time to live", ours: contenders.ParleyTTL, theirs: contenders.ParleyPlain, limit: 0.85},
	{flag: "traces", work: "plain queue, 1 % of its traces kept", ours: contenders.ParleyTraced1, theirs: contenders.ParleyPlain, limit: 0.95},
	{flag: "traces", work: "plain queue, all of its traces kept", ours: contenders.ParleyTraced100, theirs: contenders.ParleyPlain, limit: 0.7},
	{flag: "traces", work: "plain queue, all kept, collector too slow", ours: contenders.ParleyTracedSlow, theirs: contenders.ParleyPlain, limit: 0.8},
	{flag: "conversations", work: "1,000 conversations", ours: contenders.ParleyConversations, theirs: contenders.Asynq, limit: 9},
	{flag: "conversations", work: "1,000 conversations", ours: contenders.ParleyConversations, theirs: contenders.BareDrain, limit: 0.27},
	{flag: "conversations", work: "1,000 sessions", ours: contenders.ParleySessions, theirs: contenders.Asynq, limit: 9},
	{flag: "conversations", work: "1,000 sessions", ours: contenders.ParleySessions, theirs: contenders.BareDrain, limit: 0.27},
	{flag: "sessions", work: "100 sessions in random order", ours: contenders.ParleyRandom100, theirs: contenders.ParleySessions, limit: 0.65},
	{flag: "sessions", work: "1,000 sessions in random order", ours: contenders.ParleyRandom1000, theirs: contenders.ParleySessions},
	{flag: "sessions", work: "one session", ours: contenders.ParleyHotSession, theirs: contenders.ParleySessions},
	{flag: "steady", work: "send to commit at 2,000/s, p50", ours: contenders.ParleySteady, theirs: contenders.JetStreamSteady, upper: true},
	{flag: "steady", work: "send to commit at 2,000/s, p99", ours: contenders.ParleySteady, theirs: contenders.JetStreamSteady, upper: true, p99: true},
	{flag: "steady", work: "send to commit at 2,000/s, p50", ours: contenders.ParleySteady, theirs: contenders.AsynqSteady, upper: true},
	{flag: "steady", work: "send to commit at 2,000/s, p99", ours: contenders.ParleySteady, theirs: contenders.AsynqSteady, upper: true, p99: true},
	{flag: "steady", work: "send to commit at 10,000/s, p50", ours: contenders.ParleySteadyHigh, theirs: contenders.JetStreamSteadyHigh, upper: true},
	{flag: "steady", work: "send to commit at 10,000/s, p99", ours: contenders.ParleySteadyHigh, theirs: contenders.JetStreamSteadyHigh, upper: true, p99: true},
	{flag: "cluster", work: "64 queues on a Cluster, 1 host", ours: contenders.ParleyCluster1, theirs: contenders.ParleyOneServer},
	{flag: "cluster", work: "the same, server CPU per message", ours: contenders.ParleyCluster1, theirs: contenders.ParleyOneServer, limit: 1.3, upper: true, serverCPU: true},
	{flag: "cluster", work: "64 queues on a Cluster, 2 hosts", ours: contenders.ParleyCluster2, theirs: contenders.ParleyCluster1},
	{flag: "cluster", work: "64 queues on a Cluster, 4 hosts", ours: contenders.ParleyCluster4, theirs: contenders.ParleyCluster1},
	{flag: "cluster", work: "4 hosts, server CPU per message", ours: contenders.ParleyCluster4, upper: true, serverCPU: true},
	{flag: "cluster", work: "batched sends to 64 queues on a Cluster", ours: contenders.ParleyClusterSend},
	{flag: "fair", work: "fair queue, 100 keys", ours: contenders.ParleyFair100, theirs: contenders.ParleyPlain},
	{flag: "fair", work: "fair queue, 100 keys", ours: contenders.ParleyFair100, theirs: contenders.ParleyFormat1, limit: 0.42},
	{flag: "fair", work: "fair queue, 100,000 keys against 100", ours: contenders.ParleyFair100000, theirs: contenders.ParleyFair100, limit: 0.67},
	{flag: "limits", work: "fair queue, 100 keys with limits", ours: contenders.ParleyFairLimited, theirs: contenders.ParleyPlain},
	{flag: "limits", work: "plain queue with a rate limit", ours: contenders.ParleyRateLimited, theirs: contenders.ParleyPlain},
	{flag: "fair-costs", work: "batched sends to a fair queue", ours: contenders.ParleyFairSends, theirs: contenders.ParleyTenantSends},
	{flag: "fair-costs", work: "memory, fair queue", ours: contenders.ParleyFairMemory, theirs: contenders.ParleyTenantMemory, upper: true},
	{flag: "zstd", work: "sort compressed webhooks", ours: contenders.ParleyTriageZstd, theirs: contenders.ParleyTriage},
	{flag: "jobs", work: "jobs that keep a result", ours: contenders.ParleyJobs, theirs: contenders.BullMQJobs, limit: 3},
	{flag: "node", work: "plain queue, Node worker on the HTTP API", ours: contenders.ParleyNode, theirs: contenders.BullMQDrain, limit: 1.5},
	{flag: "groupmq", work: "1,000 sessions", ours: contenders.ParleySessions, theirs: contenders.GroupMQDrain, limit: 8},
	{flag: "send", work: "receive + one send", ours: contenders.ParleySend, theirs: contenders.AsynqSend, limit: 6.5},
	{flag: "send", work: "receive + one send", ours: contenders.ParleySend, theirs: contenders.BareSend, limit: 0.28},
	{flag: "bodies", work: "plain queue, bodies of 16 KiB", ours: contenders.ParleyBodies, theirs: contenders.AsynqBodies, limit: 3},
	{flag: "triage", work: "sort webhooks of 12 KB", ours: contenders.ParleyTriage, theirs: contenders.AsynqTriage, limit: 3.5},
	{flag: "triage", work: "sort webhooks of 12 KB, native handler", ours: contenders.ParleyTriageNative, theirs: contenders.AsynqTriage, limit: 4},
	{flag: "triage", work: "the same with encoding/json", ours: contenders.ParleyTriageNativeStd, theirs: contenders.AsynqTriage, limit: 1},
	{flag: "triage-c", work: "sort webhooks of 12 KB, plugin in C", ours: contenders.ParleyTriageC, theirs: contenders.AsynqTriage, limit: 3},
	{flag: "http", work: "1,000 concurrent calls of 100 ms, push", ours: contenders.ParleyHTTPPush, theirs: contenders.AsynqHTTP, limit: 1.3},
	{flag: "http", work: "1,000 concurrent calls of 100 ms, plugin in C", ours: contenders.ParleyHTTPC, theirs: contenders.AsynqHTTP, limit: 1.3},
	{flag: "http", work: "1,000 concurrent calls of 100 ms, plugin in Go", ours: contenders.ParleyHTTPGo, theirs: contenders.AsynqHTTP, limit: 1},
	{flag: "triage-ts", work: "sort webhooks of 12 KB, plugin in TypeScript", ours: contenders.ParleyTriageTS, theirs: contenders.BullMQTriage, limit: 1},
	{flag: "http-ts", work: "1,000 concurrent calls of 100 ms, plugin in TypeScript", ours: contenders.ParleyHTTPTS, theirs: contenders.BullMQHTTP, limit: 1},
	{flag: "postgres", work: "one UPDATE in the message's transaction", ours: contenders.ParleyPostgres, theirs: contenders.RiverUpdate, limit: 1},
	{flag: "postgres", work: "the same, native handler", ours: contenders.ParleyPostgresNative, theirs: contenders.RiverUpdate, limit: 1},
	{flag: "postgres", work: "outbox backlog against empty jobs", ours: contenders.ParleyRelay, theirs: contenders.RiverEmpty, limit: 1},
	{flag: "workflow", work: "steps of workflows, native handler", ours: contenders.ParleyWorkflowNative, theirs: contenders.DBOSWorkflow, limit: 4},
	{flag: "workflow", work: "steps of workflows, plugin in Go", ours: contenders.ParleyWorkflowGo, theirs: contenders.DBOSWorkflow, limit: 2},
	{flag: "workflow", work: "steps of workflows, plugin in TypeScript", ours: contenders.ParleyWorkflowTS, theirs: contenders.DBOSWorkflow},
	{flag: "workflow-always", work: "steps of workflows, appendfsync always", ours: contenders.ParleyWorkflowAlways, theirs: contenders.DBOSWorkflow},
	{flag: "workflow-always", work: "steps of workflows, appendfsync always", ours: contenders.ParleyWorkflowAlways, theirs: contenders.DBOSWorkflow, perSecond: true},
	{flag: "workflow-latency", work: "latency of one workflow", ours: contenders.ParleyWorkflowLatency, theirs: contenders.DBOSWorkflowLatency, limit: 1, upper: true},
	{flag: "workflow-latency", work: "latency of one workflow, appendfsync always", ours: contenders.ParleyWorkflowLatencyAlways, theirs: contenders.DBOSWorkflowLatency, upper: true},
	{flag: "workflow-node", work: "steps of workflows in Node", ours: contenders.ParleyWorkflowNode, theirs: contenders.DBOSWorkflowNode, limit: 1},
	{flag: "append", work: "batched append, plain", ours: contenders.ParleyAppend, theirs: contenders.BareAppend, limit: 0.45},
	{flag: "append", work: "batched append, conversations", ours: contenders.ParleyAppendConversations, theirs: contenders.BareAppend, limit: 0.35},
	{flag: "publish", work: "copies for 1 subscription", ours: contenders.ParleyPublish1, theirs: contenders.BarePublish1, limit: 0.3},
	{flag: "publish", work: "copies for 10 subscriptions", ours: contenders.ParleyPublish10, theirs: contenders.BarePublish10, limit: 0.3},
	{flag: "publish", work: "copies for 100 subscriptions", ours: contenders.ParleyPublish100, theirs: contenders.BarePublish100, limit: 0.3},
	{flag: "sends", work: "32 concurrent single sends", ours: contenders.ParleySends, theirs: contenders.AsynqEnqueue, limit: 1},
	{flag: "api", work: "single sends over 64 HTTP connections", ours: contenders.ParleyAPI, theirs: contenders.AsynqAPI, limit: 1.5},
	{flag: "api", work: "single sends over HTTP, each with an Idempotency-Key", ours: contenders.ParleyAPIKeyed, theirs: contenders.AsynqAPI, limit: 1},
	{flag: "durable", work: "32 concurrent single sends that a replica confirms", ours: contenders.ParleySendsDurable, theirs: contenders.ParleySends, limit: 0.2},
	{flag: "latency", work: "idle latency, p50", ours: contenders.ParleyLatency, theirs: contenders.BareLatency, upper: true},
	{flag: "memory", work: "memory, plain", ours: contenders.ParleyMemory, theirs: contenders.BareMemory, limit: 1.3, upper: true},
	{flag: "memory", work: "memory, conversation", ours: contenders.ParleyMemoryConversation, theirs: contenders.BareMemory, limit: 1.6, upper: true},
	{flag: "memory", work: "memory, filed behind a busy group", ours: contenders.ParleyMemoryFiled, theirs: contenders.BareMemory, limit: 2, upper: true},
	{flag: "call", work: "calls of a Go plugin", ours: contenders.ParleyCall, theirs: contenders.ExtismCall},
	{flag: "call", work: "calls of a Go plugin, with a timeout", ours: contenders.ParleyCall, theirs: contenders.ExtismCallTimeout},
	{flag: "instances", work: "memory of a warm instance, Go", ours: contenders.ParleyInstanceGo, upper: true},
	{flag: "instances", work: "memory of a warm instance, TypeScript", ours: contenders.ParleyInstanceTS, upper: true},
	{flag: "instances", work: "memory of a warm instance, C", ours: contenders.ParleyInstanceC, upper: true},
	{flag: "backlog", work: "1,000,000 waiting against 10,000", ours: contenders.ParleyBacklogLarge, theirs: contenders.ParleyBacklogSmall, limit: 0.9},
	{flag: "idle", work: "10,000 idle queues, host CPU", ours: contenders.ParleyIdle, limit: 3, upper: true},
	{flag: "idle", work: "10,000 idle queues, Redis CPU", ours: contenders.ParleyIdleRedis, limit: 10, upper: true},
	{flag: "late", work: "10,000 queues at 10 ms, latest delayed message", ours: contenders.ParleyLate, limit: 1_000_000, upper: true},
	{flag: "late", work: "the same without wake-ups", ours: contenders.ParleyLateNoHints, limit: 6_000_000, upper: true},
	{flag: "beside", work: "latency alone, p99", ours: contenders.ParleyAlone, limit: 20_000, upper: true},
	{flag: "beside", work: "latency beside a hostile plugin, p99", ours: contenders.ParleyBeside, limit: 20_000, upper: true},
	{flag: "beside", work: "latency beside bursts of 1,000 rollbacks, p99", ours: contenders.ParleyBurst, theirs: contenders.ParleyAlone, limit: 3, upper: true},
	{flag: "timers", work: "1,000,000 armed timers, host CPU", ours: contenders.ParleyTimersIdle, limit: 3, upper: true},
	{flag: "timers", work: "1,000 timers due at once", ours: contenders.ParleyTimersDue, limit: 1_000_000, upper: true},
	{flag: "timers", work: "memory, dialog with an armed timer", ours: contenders.ParleyMemoryTimers, theirs: contenders.ParleyMemoryDialogs, limit: 1.4, upper: true},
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
	for _, c := range []struct {
		name, label, peer string
		costLimit         float64 // with 1 % failing
	}{
		{contenders.ParleyGoWarm, "warm plugin in Go", contenders.Asynq, 1.5},
		{contenders.ParleyGoPooled, "default plugin in Go", contenders.Asynq, 0},
		{contenders.Asynq, "asynq", "", 0},
		{contenders.ParleyTSWarm, "warm plugin in TypeScript", contenders.BullMQDrain, 1.5},
		{contenders.ParleyTSPooled, "default plugin in TypeScript", contenders.BullMQDrain, 0},
		{contenders.BullMQDrain, "BullMQ", "", 0},
	} {
		for _, percent := range contenders.FailurePercents {
			work, ours := fmt.Sprintf("%d %% of first attempts fail, %s", percent, c.label), contenders.Failing(c.name, percent)
			if c.peer != "" {
				rows = append(rows, row{flag: "failures", work: work, ours: ours, theirs: contenders.Failing(c.peer, percent)})
			}
			cost := row{flag: "failures", work: work + ", host CPU", ours: ours, theirs: contenders.Failing(c.name, 0), hostCPU: true, upper: true}
			if percent == 1 {
				cost.limit = c.costLimit
			}
			if percent > 0 {
				rows = append(rows, cost)
			}
		}
	}
	return rows
}
