package hosts

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// These reads leave out the monitors that their callers do not need, since a host can have thousands.

// indexKey has "PLUGIN QUEUE" for each monitor of a host whose plugin is not named like its queue. Hosts before 0.10 have no such key.
func (hs *Hosts) indexKey(name string) string {
	return hs.conn.Keys().Key("hosts:plugins:" + record.Escape(name))
}

// indexEntry returns "" for a plugin that is named like its queue. That member keeps the key in existence.
func indexEntry(m *broker.MonitorReport) string {
	if m.Plugin == m.Queue {
		return ""
	}
	return record.Escape(m.Plugin) + " " + m.Queue
}

// names returns those of the hosts with monitors, sorted. Some may have expired.
func (hs *Hosts) names(ctx context.Context) ([]string, error) {
	names, err := hs.conn.Redis().SMembers(ctx, hs.conn.Keys().Key("hosts")).Result()
	slices.Sort(names)
	return names, hs.conn.Fault("list hosts", err)
}

// liveNames returns the names that ListHosts would.
func (hs *Hosts) liveNames(ctx context.Context) ([]string, error) {
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	pipe, exists := hs.conn.Redis().Pipeline(), map[string]*redis.IntCmd{}
	for _, name := range names {
		exists[name] = pipe.Exists(ctx, hs.hostKey(name))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	pluginless, err := hs.listPluginless(ctx)
	return append(slices.DeleteFunc(names, func(name string) bool { return exists[name].Val() == 0 }), pluginless...), err
}

// OfQueues is ListHosts with only the monitors of some queues, and only the hosts that have one.
func (hs *Hosts) OfQueues(ctx context.Context, queues []string) ([]broker.HostReport, error) {
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	return hs.readMonitors(ctx, names, func(string) []string { return queues })
}

// HostsOfPlugin is ListHosts with the monitors of one plugin. It may include others.
func (f Fleet) HostsOfPlugin(ctx context.Context, plugin string) ([]broker.HostReport, error) {
	hs, prefix := f.hosts, record.Escape(plugin)+" "
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	pipe, hasIndex, entries := hs.conn.Redis().Pipeline(), map[string]*redis.IntCmd{}, map[string]*redis.StringSliceCmd{}
	for _, name := range names {
		hasIndex[name] = pipe.Exists(ctx, hs.indexKey(name))
		entries[name] = pipe.ZRangeArgs(ctx, redis.ZRangeArgs{Key: hs.indexKey(name), ByLex: true, Start: "[" + prefix, Stop: "(" + record.Escape(plugin) + "!"})
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	return hs.readMonitors(ctx, names, func(name string) []string {
		if hasIndex[name].Val() == 0 {
			return nil
		}
		queues := []string{plugin}
		for _, entry := range entries[name].Val() {
			queues = append(queues, strings.TrimPrefix(entry, prefix))
		}
		return queues
	})
}

// readMonitors reads all monitors of a host for which queuesOf returns nil.
func (hs *Hosts) readMonitors(ctx context.Context, names []string, queuesOf func(host string) []string) (hosts []broker.HostReport, err error) {
	const queuesPerRead = 1000
	pipe, all, some := hs.conn.Redis().Pipeline(), map[string]*redis.MapStringStringCmd{}, map[string][]*redis.SliceCmd{}
	for _, name := range names {
		queues := queuesOf(name)
		if queues == nil {
			all[name] = pipe.HGetAll(ctx, hs.hostKey(name))
		}
		for chunk := range slices.Chunk(queues, queuesPerRead) {
			some[name] = append(some[name], pipe.HMGet(ctx, hs.hostKey(name), chunk...))
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	for _, name := range names {
		var texts []string
		if reply := all[name]; reply != nil {
			texts = slices.Collect(maps.Values(reply.Val()))
		}
		for _, reply := range some[name] {
			texts = append(texts, conn.ToStrings(reply.Val())...)
		}
		texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
		monitors := make([]broker.MonitorReport, len(texts))
		for i, text := range texts {
			if err := json.Unmarshal([]byte(text), &monitors[i]); err != nil {
				return nil, broker.ErrCorrupt.With("a monitor of host %s: %v", name, err)
			}
		}
		slices.SortFunc(monitors, func(a, b broker.MonitorReport) int { return strings.Compare(a.Queue, b.Queue) })
		if len(monitors) > 0 {
			hosts = append(hosts, broker.HostReport{Name: name, Monitors: monitors})
		}
	}
	return hosts, nil
}
