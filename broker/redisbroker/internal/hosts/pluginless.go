package hosts

import (
	"cmp"
	"context"
	"encoding/json"
	"time"
)

// pluginlessKey lists the hosts that have no monitors, scored by the expiry of their heartbeats. They cannot join the set of the other
// hosts, because older releases report a member without monitors as lost.
func (hs *Hosts) pluginlessKey() string { return hs.conn.Keys().Key("hosts:pluginless") }

// renewPluginless removes before it adds, because a full Redis rejects only a script's first write. It leaves a minute for sweepHosts.
// KEYS 1: pluginlessKey. ARGV 1: the host's name  2: the time to live in ms.
const renewPluginless = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local expired = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', string.format('%.0f', now - 60000), 'LIMIT', '0', '100')
redis.call('ZREM', KEYS[1], ARGV[1], unpack(expired))
return redis.call('ZADD', KEYS[1], string.format('%.0f', now + ARGV[2]), ARGV[1])`

func (hs *Hosts) publishPluginless(ctx context.Context, name string, ttl time.Duration) error {
	return hs.conn.Redis().Eval(ctx, renewPluginless, []string{hs.pluginlessKey()}, name, ttl.Milliseconds()).Err()
}

// takeExpired removes hosts without monitors whose heartbeat has expired, and returns those that are not among the other hosts.
// KEYS 1: pluginlessKey  2: hosts.
const takeExpired = `local expired, gone = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', redis.call('TIME')[1] .. '000', 'LIMIT', '0', '100'), {}
local listed = ',' .. table.concat(redis.call('SMEMBERS', KEYS[2]), ',') .. ','
for _, name in ipairs(expired) do
  redis.call('ZREM', KEYS[1], name)
  if not string.find(listed, ',' .. name .. ',', 1, true) then gone[#gone + 1] = name end
end
return gone`

// listIdleAsLost adds the hosts that have died with templates and no plugin loaded to the set, where sweepHosts then finds them lost.
func (hs *Hosts) listIdleAsLost(ctx context.Context) error {
	rdb, set := hs.conn.Redis(), hs.conn.Keys().Key("hosts")
	gone, err := rdb.Eval(ctx, takeExpired, []string{hs.pluginlessKey(), set}).StringSlice()
	for _, name := range gone {
		var settings struct{ Templates []json.RawMessage }
		if json.Unmarshal([]byte(rdb.Get(ctx, hs.settingsKey(name)).Val()), &settings) == nil && len(settings.Templates) > 0 {
			err = cmp.Or(err, rdb.SAdd(ctx, set, name).Err())
		}
	}
	return err
}

// readPluginless takes the time from the node that has the key, as renewPluginless does.
const readPluginless = `local time = redis.call('TIME')
return redis.call('ZRANGEBYSCORE', KEYS[1], string.format('(%.0f', time[1] * 1000 + math.floor(time[2] / 1000)), '+inf')`

// listPluginless lists the hosts without monitors. It may include one that has just got its first plugin.
func (hs *Hosts) listPluginless(ctx context.Context) ([]string, error) {
	names, err := hs.conn.Redis().Eval(ctx, readPluginless, []string{hs.pluginlessKey()}).StringSlice()
	return names, hs.conn.Fault("list hosts", err)
}
