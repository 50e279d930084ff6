package server

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/internal/system/sleep"
)

// masterPoll is how often each Sentinel is asked for the master.
const masterPoll = 250 * time.Millisecond

// WatchMaster polls the Sentinels of the URL, if any, until ctx ends, and retires all connections when one names a new master.
//
// go-redis waits for +switch-master, which a Sentinel publishes only after every replica follows the new master. With a stalled
// replica that takes minutes, and all writes that the old master accepts meanwhile are lost.
func (l *Line) WatchMaster(ctx context.Context) {
	if l.target.MasterName == "" {
		return
	}
	for _, addr := range l.target.Addrs {
		go l.pollSentinel(ctx, addr)
	}
}

func (l *Line) sentinelAt(addr string) *redis.SentinelClient {
	return redis.NewSentinelClient(&redis.Options{
		Addr: addr, Dialer: l.target.Dialer, PoolSize: 1, MaxRetries: -1, DialerRetries: 1, DisableIdentity: true,
		DialTimeout: dialTimeout, ReadTimeout: askWait, OnConnect: l.target.OnConnect, ContextTimeoutEnabled: true,
	})
}

// isFailingOver reports whether a Sentinel is replacing the master that this line has connected to, or has replaced it.
func (l *Line) isFailingOver(ctx context.Context) bool {
	if l.target.MasterName == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, masterPoll) // a silent Sentinel must not delay every command
	defer cancel()
	masters := make([]map[string]string, len(l.target.Addrs))
	var asking sync.WaitGroup
	for i, addr := range l.target.Addrs {
		asking.Go(func() {
			sentinel := l.sentinelAt(addr)
			defer func() { _ = sentinel.Close() }()
			masters[i] = sentinel.Master(ctx, l.target.MasterName).Val() // the old one, until the failover has ended
		})
	}
	asking.Wait()
	latest := int64(0) // Sentinels with an earlier epoch have not heard of the last failover
	for _, master := range masters {
		latest = max(latest, number(master["config-epoch"]))
	}
	return slices.ContainsFunc(masters, func(master map[string]string) bool {
		_, isOurs := l.conns.dialed.Load(net.JoinHostPort(master["ip"], master["port"]))
		return number(master["config-epoch"]) == latest && isOurs == strings.Contains(master["flags"], "failover_in_progress")
	})
}

// pollSentinel tracks one Sentinel. They learn of a failover one after the other, and go-redis may ask the last of them where to connect.
func (l *Line) pollSentinel(ctx context.Context, addr string) {
	sentinel := l.sentinelAt(addr)
	defer func() { _ = sentinel.Close() }()
	known := ""
	for sleep.For(ctx, masterPoll) {
		at, err := sentinel.GetMasterAddrByName(ctx, l.target.MasterName).Result()
		if err != nil || len(at) != 2 {
			continue // the master may be fine; if it is not, its own calls report that
		}
		master := net.JoinHostPort(at[0], at[1])
		if _, dialed := l.conns.dialed.Load(master); known == "" && dialed {
			known = master
		}
		if master == known {
			continue
		}
		known = master
		l.conns.leave()
		if l.master.Swap(master) != master && l.opt.Log != nil {
			l.opt.Log("Sentinel reports a new master; writes that the old one had not replicated are lost", "master", master)
		}
	}
}
