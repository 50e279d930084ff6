package hosts

import (
	"context"
	"time"
)

// pluginlessKey lists the hosts that have no monitors, scored by the expiry of their heartbeats. They cannot join the set of the other
// hosts, because older releases report a member without monitors as lost.
func (hs *Hosts) pluginlessKey() string { return hs.conn.Keys().Key("hosts:pluginless") }

// renewPluginless removes before it adds, because a full Redis rejects only a script's first write.
// KEYS 1: pluginlessKey. ARGV 1: the host's name  2: the time to live in ms.
const renewPluginless = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local expired = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', string.format('%.0f', now), 'LIMIT', '0', '100')
redis.call('ZREM', KEYS[1], ARGV[1], unpack(expired))
return redis.call('ZADD', KEYS[1], string.format('%.0f', now + ARGV[2]), ARGV[1])`

func (hs *Hosts) publishPluginless(ctx context.Context, name string, ttl time.Duration) error {
	return hs.conn.Redis().Eval(ctx, renewPluginless, []string{hs.pluginlessKey()}, name, ttl.Milliseconds()).Err()
}

// readPluginless takes the time from the node that has the key, as renewPluginless does.
const readPluginless = `local time = redis.call('TIME')
return redis.call('ZRANGEBYSCORE', KEYS[1], string.format('(%.0f', time[1] * 1000 + math.floor(time[2] / 1000)), '+inf')`

// listPluginless lists the hosts without monitors. It may include one that has just got its first plugin.
func (hs *Hosts) listPluginless(ctx context.Context) ([]string, error) {
	names, err := hs.conn.Redis().Eval(ctx, readPluginless, []string{hs.pluginlessKey()}).StringSlice()
	return names, hs.conn.Fault("list hosts", err)
}
