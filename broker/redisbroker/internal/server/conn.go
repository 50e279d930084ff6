package server

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// errStale means that a connection was retired before the command was written to it.
var errStale = errors.New("redisbroker: the connection leads to a server that is a replica now")

// WasLeft reports whether err only means that this client retired the connection, because of new credentials or a new master.
func (*Server) WasLeft(err error) bool { return errors.Is(err, errStale) }

// conns is the state that a client's connections share, which lets the client retire them all. After a failover, a stable address (a proxy or a DNS name) may lead to another
// server, so a client that gets READONLY must reconnect. go-redis does that only for one spelling of the error, and only for the connection that got it.
type conns struct {
	generation atomic.Int64
	now        atomic.Pointer[identity] // credentials for new connections
	dialed     sync.Map                 // addresses that were connected to, as keys
	peers      sync.Map                 // the netip.AddrPort that each of them resolved to, as keys
}

// leave retires all open connections: they are closed instead of reused. Calls in progress are unaffected.
func (c *conns) leave() { c.generation.Add(1) }

// dialer wraps each connection that dial makes, so that it can be retired.
func (c *conns) dialer(dial func(context.Context, string, string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		born := c.generation.Load()
		nc, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c.dialed.Store(addr, true)
		if peer, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
			c.peers.Store(peer.AddrPort(), true)
		}
		if sys := socketOf(nc); sys != nil {
			return &systemConn{leavable{nc, c, born}, sys}, nil
		}
		return &leavable{nc, c, born}, nil
	}
}

// leavable is a connection that rejects further commands once it is retired.
type leavable struct {
	net.Conn
	conns *conns
	born  int64
}

func (l *leavable) stale() bool { return l.conns.generation.Load() != l.born }

// Write implements net.Conn.
func (l *leavable) Write(b []byte) (int, error) {
	if l.stale() {
		return 0, errStale
	}
	return l.Conn.Write(b)
}

// systemConn is a leavable whose file descriptor go-redis checks before reuse. That check reveals that it was retired.
type systemConn struct {
	leavable
	sys syscall.Conn
}

// SyscallConn implements syscall.Conn.
func (s *systemConn) SyscallConn() (syscall.RawConn, error) {
	if s.stale() {
		return nil, errStale
	}
	return s.sys.SyscallConn()
}

// leaveReplicas retires the connections after a READONLY error.
func (c *conns) leaveReplicas(_ time.Time, _ redis.Cmder, err error) {
	if HasCode(err, "READONLY") {
		c.leave()
	}
}

// newClient makes a client that never retries by itself (that would duplicate non-idempotent calls), has a timeout on every call,
// honors contexts, and disconnects from a server that became a replica.
func (c *conns) newClient(t *target) redis.UniversalClient {
	u := &t.UniversalOptions
	c.now.Store(&t.identity)
	u.MaxRetries, u.DialerRetries = -1, 1
	u.DialTimeout, u.ReadTimeout, u.WriteTimeout = dialTimeout, CallTimeout, CallTimeout
	u.ContextTimeoutEnabled, u.DisableIdentity, u.IsClusterMode = true, true, t.cluster
	u.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled} // no test covers its handover of connections
	u.CredentialsProviderContext = func(context.Context) (string, string, error) {
		i := c.now.Load()
		return i.user, i.password, nil
	}
	u.Dialer = c.dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		return redis.NewDialer(&redis.Options{DialTimeout: dialTimeout, TLSConfig: withPinning(c.now.Load().tls, addr, t.Addrs...)})(ctx, network, addr)
	})
	name := u.ClientName
	u.ClientName = ""       // go-redis would give up a connection that cannot be named
	if u.MasterName != "" { // it would also cache the Sentinels' password, and send them no client name before it
		u.SentinelUsername, u.SentinelPassword = "", ""
		u.OnConnect = func(ctx context.Context, cn *redis.Conn) error { return c.greet(ctx, cn, name) }
	} else if name != "" {
		u.OnConnect = func(ctx context.Context, cn *redis.Conn) error {
			return unlessRejected(cn.ClientSetName(ctx, name).Err())
		}
	}
	rdb := redis.NewUniversalClient(u)
	rdb.AddHook(onFailure{note: c.leaveReplicas})
	TellUnsent(rdb)
	if cluster, ok := rdb.(*redis.ClusterClient); ok {
		cluster.OnNewNode(func(node *redis.Client) {
			node.AddHook(ownCommandTable{})
			node.AddHook(slotOwnersOnly{})
		})
	}
	return rdb
}

// unlessRejected drops the error of an optional command that the server lacks or denies.
func unlessRejected(err error) error {
	if failureOf(err) == refusedForUs {
		return nil
	}
	return err
}
