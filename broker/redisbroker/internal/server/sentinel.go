package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// greet sets a new connection's client name. It authenticates a connection to a Sentinel with the current credentials.
func (c *conns) greet(ctx context.Context, cn *redis.Conn, name string) error {
	pipe := cn.Pipeline()
	said, named := pipe.Do(ctx, "HELLO"), pipe.ClientSetName(ctx, name)
	_, _ = pipe.Exec(ctx)
	if i := c.now.Load(); i.sentinelPassword != "" && bySentinel(said) {
		return cn.Hello(ctx, 3, i.sentinelUser, i.sentinelPassword, name).Err()
	}
	return unlessRejected(named.Err())
}

// bySentinel reports whether the reply to HELLO came from a Sentinel. A connection to a master is already authenticated,
// so only a Sentinel asks for credentials.
func bySentinel(said *redis.Cmd) bool {
	return helloFields(said)["mode"] == "sentinel" || HasCode(said.Err(), "NOAUTH")
}

// unlead explains why a URL's Sentinels led to no responsive master, after a call failed with err. It returns nil if the master itself rejected
// the call.
func unlead(ctx context.Context, t *target, err error) error {
	var first string
	for _, addr := range t.Addrs {
		master, why := askSentinel(ctx, t, addr)
		if why == "" {
			why = whoAnswers(ctx, master, t.TLSConfig)
			if why == "" && errors.As(err, new(redis.Error)) {
				return nil
			}
			why = cmp.Or(why, "does not answer: is it running, and reachable from this machine?")
			return broker.ErrUnreachable.With("the master %q, which the Sentinel at %s says is at %s, %s", t.MasterName, addr, master, why)
		}
		first = cmp.Or(first, "the Sentinel at "+addr+" "+why)
	}
	return broker.ErrUnreachable.With("%s", first)
}

// askSentinel asks the Sentinel at addr for the master's address, or returns why it gave none.
func askSentinel(ctx context.Context, t *target, addr string) (master, why string) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	c := redis.NewSentinelClient(&redis.Options{
		Addr: addr, Username: t.SentinelUsername, Password: t.SentinelPassword, TLSConfig: withPinning(t.TLSConfig, addr),
		MaxRetries: -1, DialerRetries: 1, DisableIdentity: true,
	})
	defer func() { _ = c.Close() }()
	at, err := c.GetMasterAddrByName(ctx, t.MasterName).Result()
	switch {
	case err == nil && len(at) == 2:
		return net.JoinHostPort(at[0], at[1]), ""
	case err == nil, errors.Is(err, redis.Nil):
		return "", "does not monitor a master " + t.MasterName + ": check the master name at the end of the URL"
	case badCredentials.MatchString(err.Error()) && t.SentinelPassword == "":
		return "", "requires a password: set PARLEY_REDIS_SENTINEL_PASSWORD; the one in the URL is for the master"
	case badCredentials.MatchString(err.Error()):
		return "", "rejected the credentials: check --redis-sentinel-user and PARLEY_REDIS_SENTINEL_PASSWORD"
	case strings.Contains(strings.ToLower(err.Error()), "unknown command 'sentinel'"):
		return "", "is not a Sentinel: use redis:// in the URL, or the addresses of Sentinels"
	}
	return "", cmp.Or(whoAnswers(context.WithoutCancel(ctx), addr, t.TLSConfig), "does not answer: is it running there?")
}
