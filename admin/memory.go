package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/api"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
)

// Shares of maxmemory.
const (
	nearlyFull = 0.8  // health and doctor warn; hosts evict finished jobs only above it
	full       = 0.98 // a call's own buffers count too, so Redis rejects large ones before it reaches the limit
)

// memoryAdvice works in every case: which part to remove depends on what fills Redis.
const memoryAdvice = "raise maxmemory, or " + asManager + "remove what parley queue memory shows"

// memoryWarning says what happens at a server's level of memory, or returns "" if it has room.
func memoryWarning(m model.ServerMemory) string {
	switch {
	case isFull(m):
		return "Redis is full and rejects new work"
	case m.Limit > 0 && float64(m.Used) > nearlyFull*float64(m.Limit):
		return fmt.Sprintf("Redis is nearly full (%d%%): from 90%% finished jobs are evicted early, and at 100%% new work is rejected", 100*m.Used/m.Limit)
	}
	return ""
}

func isFull(m model.ServerMemory) bool {
	return m.Limit > 0 && float64(m.Used) >= full*float64(m.Limit)
}

// memoryTimeout keeps a Cluster's dead master from delaying the health of the other masters' queues.
const memoryTimeout = 500 * time.Millisecond

// memoryByQueue returns a function that gives the memory of a queue's server. That is zero if the server does not report it.
func (a *Admin) memoryByQueue(ctx context.Context) func(queue string) model.ServerMemory {
	limited, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	servers, _ := a.broker.ServerMemory(limited) // reading its queues reports an unreachable server
	return func(queue string) model.ServerMemory {
		address := a.broker.ServerOf(ctx, queue)
		for _, s := range servers {
			if address == "" || address == s.Addr {
				return s
			}
		}
		return model.ServerMemory{}
	}
}

// ServerMemory returns the memory of the server, or of each master of a Cluster. It is much cheaper than MemoryUsage.
func (a *Admin) ServerMemory(ctx context.Context) ([]api.ServerMemory, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	servers, err := a.broker.ServerMemory(ctx)
	all := make([]api.ServerMemory, len(servers))
	for i, s := range servers {
		all[i] = api.ServerMemory{Address: s.Addr, UsedBytes: s.Used, LimitBytes: s.Limit, Warning: memoryWarning(s)}
	}
	return all, err
}

// MemoryUsage estimates what each queue and its plugins take in Redis. If some cannot be read, it returns the others and an error.
func (a *Admin) MemoryUsage(ctx context.Context) (api.MemoryUsage, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return api.MemoryUsage{}, err
	}
	queues, unreadable := a.broker.QueueMemory(ctx)
	if unreadable != nil && len(queues) == 0 {
		return api.MemoryUsage{}, unreadable
	}
	byQueue := map[string]*api.QueueMemory{"": {}}
	for _, q := range queues {
		byQueue[q.Queue] = &api.QueueMemory{
			Queue: q.Queue, Address: q.Server, BacklogBytes: q.Backlog, WorkflowBytes: q.Workflows, HistoryBytes: q.History,
			DeadLetterBytes: q.DeadLetters, LogBytes: q.Logs, StateBytes: q.State,
		}
	}
	pluginsErr := a.addPluginMemory(ctx, byQueue)
	servers, serversErr := a.ServerMemory(ctx)
	usage := api.MemoryUsage{Servers: servers, Queues: []api.QueueMemory{}}
	for _, s := range servers {
		usage.OtherBytes += s.UsedBytes
	}
	for name, q := range byQueue {
		q.TotalBytes = q.BacklogBytes + q.WorkflowBytes + q.StateBytes + q.HistoryBytes + q.DeadLetterBytes + q.LogBytes + q.ModuleBytes
		if name != "" || q.TotalBytes > 0 {
			usage.Queues, usage.OtherBytes = append(usage.Queues, *q), max(0, usage.OtherBytes-q.TotalBytes)
		}
	}
	slices.SortFunc(usage.Queues, func(x, y api.QueueMemory) int {
		return cmp.Or(cmp.Compare(y.TotalBytes, x.TotalBytes), cmp.Compare(x.Queue, y.Queue))
	})
	return usage, cmp.Or(unreadable, pluginsErr, serversErr)
}

// addPluginMemory adds modules and activity logs, which the namespace stores. Plugins whose queue is unknown and
// uploads count under "". A module that several plugins share counts once.
func (a *Admin) addPluginMemory(ctx context.Context, byQueue map[string]*api.QueueMemory) error {
	plugins, _, pluginsErr := a.pluginEntries(ctx, api.PluginQuery{})
	held, heldErr := a.broker.HeldVersions(ctx)
	uploads, uploadsErr := a.broker.UploadBytes(ctx)
	payloads, payloadsErr := a.broker.TemplatePlugins().PayloadBytes(ctx)
	if err := cmp.Or(pluginsErr, heldErr, uploadsErr, payloadsErr); err != nil {
		return err
	}
	byQueue[""].ModuleBytes += uploads
	owner := func(queue string) *api.QueueMemory { return cmp.Or(byQueue[queue], byQueue[""]) }
	logOwners, counted := map[string]*api.QueueMemory{}, map[string]bool{}
	addParts := func(queue string, parts map[string]int64) {
		for name, bytes := range parts {
			if !counted[name] {
				counted[name] = true
				owner(queue).ModuleBytes += bytes
			}
		}
	}
	addModule := func(queue string, version *model.DeployedVersion) {
		parts, isPacked := payloads[version.Digest]
		if !isPacked {
			parts = map[string]int64{version.Digest: int64(version.Bytes)}
		}
		addParts(queue, parts)
	}
	for _, p := range plugins {
		logOwners[activity.OutputLog(p.Plugin)] = owner(p.queue())
		for i := range p.History {
			addModule(p.queue(), &p.History[i])
		}
	}
	for i := range held {
		addModule(held[i].Queue, &held[i].DeployedVersion)
	}
	for _, parts := range payloads {
		addParts("", parts)
	}
	for name, q := range byQueue {
		for _, logName := range activity.AttemptLogs(name) {
			logOwners[logName] = q
		}
	}
	sizes, err := a.broker.ActivitySizes(ctx, slices.Collect(maps.Keys(logOwners)))
	for name, size := range sizes {
		logOwners[name].LogBytes += size
	}
	return err
}
