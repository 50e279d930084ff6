package hosts

import (
	"context"
	"crypto/rand"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

func (hs *Hosts) claimKey(name string) string {
	return hs.conn.Keys().Key("hosts:claim:" + record.Escape(name))
}

// claimName deletes first, because a full Redis rejects only a script's first write.
// KEYS 1: claimKey  2: the hash of the host. ARGV 1: a text that no other call has  2: ttl in ms.
const claimName = `local claimant = redis.call('GET', KEYS[1])
if claimant then return claimant == ARGV[1] and 1 or 0 end
if redis.call('EXISTS', KEYS[2]) == 1 then return 0 end
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 1`

// ClaimName reports whether no live or starting host has a name. It then keeps the name for ttl, within which the first heartbeat must come.
func (hs *Hosts) ClaimName(ctx context.Context, name string, ttl time.Duration) (bool, error) {
	keys := []string{hs.claimKey(name), hs.hostKey(name)}
	isFree, err := hs.conn.Redis().Eval(ctx, claimName, keys, rand.Text(), ttl.Milliseconds()).Bool()
	return isFree, hs.conn.Fault("claim the host name "+name, err)
}

// renewPeer removes before it adds, because a full Redis rejects only a script's first write.
// KEYS 1: the peers, scored by their expiry. ARGV 1: the peer  2: its time to live in ms, or 0 to remove it.
const renewPeer = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local expired = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', string.format('%.0f', now), 'LIMIT', '0', '100')
redis.call('ZREM', KEYS[1], ARGV[1], unpack(expired))
if ARGV[2] ~= '0' then
  redis.call('ZADD', KEYS[1], string.format('%.0f', now + ARGV[2]), ARGV[1])
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
return redis.call('ZRANGE', KEYS[1], '0', '-1')`

// RenewPeer implements placement.Store.
func (hs *Hosts) RenewPeer(ctx context.Context, peer string, ttl time.Duration) ([]string, error) {
	peers, err := hs.conn.Redis().Eval(ctx, renewPeer, []string{hs.conn.Keys().Key("hosts:peers")}, peer, ttl.Milliseconds()).StringSlice()
	return peers, hs.conn.Fault("list the hosts that share work", err)
}

// Backlog implements placement.Store. A queue that does not exist is not awake.
func (hs *Hosts) Backlog(ctx context.Context, queue string) (isAwake, hasReady bool, err error) {
	prefix, _ := hs.conn.Keys().PathPrefix(queue)
	fields, err := hs.conn.Redis().HMGet(ctx, prefix+"meta", "asleep", "ready").Result()
	if err != nil {
		return false, false, hs.conn.Fault("check for waiting work", err)
	}
	texts := conn.ToStrings(fields)
	return texts[0] == "0", record.Int(texts[1]) > 0, nil
}

// WorkingHosts implements placement.Store.
func (hs *Hosts) WorkingHosts(ctx context.Context, queue string) (int, error) {
	readers, err := hs.conn.Redis().HKeys(ctx, hs.conn.Keys().Prefix(queue)+"sl").Result()
	processes := map[string]bool{}
	for _, reader := range readers {
		processes[record.ProcessPrefix(reader)] = true
	}
	return len(processes), hs.conn.Fault("count the hosts of a queue", err)
}
