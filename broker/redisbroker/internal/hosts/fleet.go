package hosts

import (
	"context"
	"crypto/rand"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// Fleet is what the hosts of a namespace need to tell each other apart, and to divide their work.
type Fleet struct {
	conn  *conn.Client
	hosts *Hosts
}

// Fleet returns the fleet of these hosts.
func (hs *Hosts) Fleet() Fleet { return Fleet{hs.conn, hs} }

func (hs *Hosts) claimKey(name string) string {
	return hs.conn.Keys().Key("hosts:claim:" + record.Escape(name))
}

// claimName deletes first, because a full Redis rejects only a script's first write.
// KEYS 1: claimKey  2: the hash of the host  3: pluginlessKey. ARGV 1: name  2: a text that no other call has  3: ttl in ms.
const claimName = `local claimant = redis.call('GET', KEYS[1])
if claimant then return claimant == ARGV[2] and 1 or 0 end
if redis.call('EXISTS', KEYS[2]) == 1 or tonumber(redis.call('ZSCORE', KEYS[3], ARGV[1]) or 0) > redis.call('TIME')[1] * 1000 then return 0 end
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1`

// ClaimName reports whether no live or starting host has a name. It then keeps the name for ttl, within which the first heartbeat must come.
func (f Fleet) ClaimName(ctx context.Context, name string, ttl time.Duration) (bool, error) {
	keys := []string{f.hosts.claimKey(name), f.hosts.hostKey(name), f.hosts.pluginlessKey()}
	isFree, err := f.conn.Redis().Eval(ctx, claimName, keys, name, rand.Text(), ttl.Milliseconds()).Bool()
	return isFree, f.conn.Fault("claim the host name "+name, err)
}
