package hosts

import (
	"context"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// These reads leave out the monitors that their callers do not need, since a host can have thousands.

// indexKey has "PLUGIN QUEUE" for each monitor of a host whose plugin is not named like its queue.
func (hs *Hosts) indexKey(name string) string {
	return hs.conn.Keys().Key("hosts:plugins:" + record.Escape(name))
}

// indexEntry returns "" for a plugin that is named like its queue.
func indexEntry(m *model.MonitorReport) string {
	if m.Plugin == m.Queue {
		return ""
	}
	return record.Escape(m.Plugin) + " " + m.Queue
}

// names returns those of the hosts, sorted. Some may have expired.
func (hs *Hosts) names(ctx context.Context) ([]string, error) {
	names, err := hs.conn.Redis().SMembers(ctx, hs.conn.Keys().Key("hosts")).Result()
	slices.Sort(names)
	return names, hs.conn.Fault("list hosts", err)
}

// LiveNames returns the sorted names of the hosts that have a heartbeat and match, or of all if match is nil.
func (hs *Hosts) LiveNames(ctx context.Context, match func(hasPulse bool, monitors int64) bool) ([]string, error) {
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	pipe, sizes, pulses := hs.conn.Redis().Pipeline(), map[string]*redis.IntCmd{}, map[string]*redis.BoolCmd{}
	for _, name := range names {
		sizes[name], pulses[name] = pipe.HLen(ctx, hs.hostKey(name)), pipe.HExists(ctx, hs.hostKey(name), Pulse)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		size := sizes[name].Val()
		return size == 0 || match != nil && !match(pulses[name].Val(), size-1)
	}), nil
}

// OfQueues is ListHosts with only the monitors of some queues, and only the hosts that have one.
func (hs *Hosts) OfQueues(ctx context.Context, queues []string) ([]model.HostReport, error) {
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	return hs.readMonitors(ctx, names, func(string) []string { return queues })
}

// HostsOfPlugin is ListHosts with the monitors of one plugin. It may include others.
func (hs *Hosts) HostsOfPlugin(ctx context.Context, plugin string) ([]model.HostReport, error) {
	prefix := record.Escape(plugin) + " "
	names, err := hs.names(ctx)
	if err != nil {
		return nil, err
	}
	pipe, entries := hs.conn.Redis().Pipeline(), map[string]*redis.StringSliceCmd{}
	for _, name := range names {
		entries[name] = pipe.ZRangeArgs(ctx, redis.ZRangeArgs{Key: hs.indexKey(name), ByLex: true, Start: "[" + prefix, Stop: "(" + record.Escape(plugin) + "!"})
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	return hs.readMonitors(ctx, names, func(name string) []string {
		queues := []string{plugin}
		for _, entry := range entries[name].Val() {
			queues = append(queues, strings.TrimPrefix(entry, prefix))
		}
		return queues
	})
}

func (hs *Hosts) readMonitors(ctx context.Context, names []string, queuesOf func(host string) []string) ([]model.HostReport, error) {
	hashes, err := hs.readHashes(ctx, names, queuesOf)
	if err != nil {
		return nil, err
	}
	return decodeHosts(names, hashes, nil, map[string]*model.MonitorReport{})
}

// readHashes returns the monitors of some queues of each host, or all of them if queuesOf returns nil. An expired host has none.
func (hs *Hosts) readHashes(ctx context.Context, names []string, queuesOf func(host string) []string) ([]map[string]string, error) {
	const queuesPerRead = 1000
	pipe, hashes := hs.conn.Redis().Pipeline(), make([]map[string]string, len(names))
	var takeReplies []func()
	for i, name := range names {
		queues := queuesOf(name)
		hashes[i] = map[string]string{}
		if queues == nil {
			reply := pipe.HGetAll(ctx, hs.hostKey(name))
			takeReplies = append(takeReplies, func() { hashes[i] = reply.Val() })
		}
		for some := range slices.Chunk(queues, queuesPerRead) {
			reply := pipe.HMGet(ctx, hs.hostKey(name), some...)
			takeReplies = append(takeReplies, func() {
				for at, value := range reply.Val() {
					if text, isFound := value.(string); isFound {
						hashes[i][some[at]] = text
					}
				}
			})
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, hs.conn.Fault("list hosts", err)
	}
	for _, take := range takeReplies {
		take()
	}
	return hashes, nil
}
